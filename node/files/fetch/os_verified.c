/* node/files/fetch/os_verified.c - a locked map from the status of a file to the result of its verification. */
#include "node/files/fetch/os_verified.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"

/* The times of exFAT are multiples of 10 ms, and those of FAT are multiples of 2 s. */
#define COARSE_NS 10000000
#define COARSE_SECONDS 2

struct verified_record {
    union gn_verified_value value;
    gn_time_us used_at;
};

void gn_os_verified_init(struct gn_verified *v, const struct gn_alloc *alloc)
{
    gn_map_init(&v->records, alloc, sizeof(struct gn_verified_key), sizeof(struct verified_record), GN_VERIFIED_MAX);
    GN_CHECK(pthread_mutex_init(&v->lock, NULL) == 0);
}

void gn_os_verified_fini(struct gn_verified *v)
{
    gn_map_fini(&v->records);
    (void)pthread_mutex_destroy(&v->lock);
}

uint64_t gn_os_verified_target(const char *path)
{
    return gn_hash_table(path, strlen(path)) | 1U;
}

static uint64_t nanoseconds_of(struct timespec t)
{
    return (uint64_t)t.tv_sec * 1000000000U + (uint64_t)t.tv_nsec;
}

static bool is_coarse_and_recent(struct timespec t)
{
    return t.tv_nsec % COARSE_NS == 0 && llabs((long long)gn_os_clock_wall() - t.tv_sec) <= COARSE_SECONDS;
}

struct gn_verified_key gn_os_verified_key(uint64_t target, const struct stat *st, bool is_part)
{
    return (struct gn_verified_key){
        .target = is_coarse_and_recent(st->st_mtim) || is_coarse_and_recent(st->st_ctim) ? 0 : target,
        .is_part = is_part,
        .dev = (uint64_t)st->st_dev,
        .ino = (uint64_t)st->st_ino,
        .size = (uint64_t)st->st_size,
        .mtime_ns = nanoseconds_of(st->st_mtim),
        .ctime_ns = nanoseconds_of(st->st_ctim)};
}

bool gn_os_verified_get(struct gn_verified *v, union gn_verified_value *out, const struct gn_verified_key *key)
{
    if (key->target == 0)
        return false;
    (void)pthread_mutex_lock(&v->lock);
    struct verified_record *record = gn_map_get(&v->records, key);
    if (record) {
        *out = record->value;
        record->used_at = gn_os_clock_boot();
    }
    (void)pthread_mutex_unlock(&v->lock);
    return record != NULL;
}

void gn_os_verified_put(struct gn_verified *v, const struct gn_verified_key *key, const union gn_verified_value *value)
{
    if (key->target == 0)
        return;
    const struct verified_record record = {.value = *value, .used_at = gn_os_clock_boot()};
    (void)pthread_mutex_lock(&v->lock);
    (void)!gn_map_set(&v->records, key, &record); /* Without a record, the next attempt reads the file again. */
    (void)pthread_mutex_unlock(&v->lock);
}

void gn_os_verified_forget(struct gn_verified *v, uint64_t target)
{
    const gn_time_us now = gn_os_clock_boot();
    const void *stored = NULL;
    void *value = NULL;
    (void)pthread_mutex_lock(&v->lock);
    for (uint32_t cursor = 0; gn_map_next(&v->records, &cursor, &stored, &value);) {
        const struct verified_record *record = value;
        struct gn_verified_key key;
        memcpy(&key, stored, sizeof key);
        if (key.target == target || gn_time_sub(now, record->used_at) >= GN_VERIFIED_LIFE)
            (void)gn_map_remove(&v->records, &key);
    }
    if (gn_map_len(&v->records) == 0)
        gn_map_fini(&v->records);
    (void)pthread_mutex_unlock(&v->lock);
}
