"""A worker of redis_libraries.py."""
import pathlib
import sys
import time

library, url, path = sys.argv[1:]


def django_counter():
    from django.conf import settings
    from django.core.cache import cache
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}})

    def take():
        cache.add("views", 0, None)
        return cache.incr("views")
    return take


def fixed_window():
    """This call is the one that FixedWindowRateLimiter.hit compares with the limit."""
    import limits
    storage, limit = limits.storage.storage_from_string(url), limits.parse("1000 per hour")
    return lambda: storage.incr(limit.key_for("user"), limit.get_expiry())


def redis_lock():
    import redis
    client, file = redis.Redis.from_url(url), pathlib.Path(path)

    def take():
        with client.lock("job", timeout=60, sleep=0.01) as lock:
            number = int(file.read_text()) + 1
            lock.extend(10)
            time.sleep(0.002)
            file.write_text(str(number))
        return number
    return take


take_number = {"django-redis": django_counter, "limits": fixed_window, "redis-py": redis_lock}[library]()
for line in sys.stdin:
    print(*(take_number() for _ in range(int(line))), flush=True)
