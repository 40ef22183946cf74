"""A Redis connection has thousands of subscriptions, as the pub/sub layer of Django Channels needs."""
import pathlib
import subprocess

from libredis import OK, Client, encode, serve, token_of
from libswarm import PATIENCE, Swarm, check, extended, main


def subscribe(client, command, names):
    """Returns the number of subscriptions in the last confirmation."""
    client.socket.sendall(encode([command, *names]))
    return [client.read() for _ in names][-1][2]


def a_connection_has_16384_subscriptions_with_256_patterns():
    with Swarm() as swarm:
        node = serve(swarm)
        listener, other, app = (Client(node.redis, token_of(node)) for _ in range(3))
        check(subscribe(listener, "PSUBSCRIBE", ["user-7", *(f"room-{i}-*" for i in range(255))]) == 256, "the patterns")
        listener.refuses("PSUBSCRIBE more*", "at most 256 patterns")
        check(subscribe(listener, "SUBSCRIBE", ["__keyspace@0__:k", *(f"user-{i}" for i in range(16127))]) == 16384, "the channels")
        listener.refuses("SUBSCRIBE user-1 more", "at most 16384")
        listener.expect("SUBSCRIBE user-1", [b"subscribe", b"user-1", 16384])
        other.expect("SUBSCRIBE user-9", [b"subscribe", b"user-9", 1])

        check(app.pipeline("PUBLISH user-7 a", "PUBLISH user-9 b", "PUBLISH room-3-x c", "PUBLISH more d", "SET k 1") == [2, 2, 1, 0, OK], "counts")
        expected = [[b"message", b"user-7", b"a"], [b"pmessage", b"user-7", b"user-7", b"a"], [b"message", b"user-9", b"b"],
                    [b"pmessage", b"room-3-*", b"room-3-x", b"c"], [b"message", b"__keyspace@0__:k", b"set"]]
        check(sorted(listener.read() for _ in expected) == sorted(expected), "the messages")
        listener.expect("UNSUBSCRIBE user-9", [b"unsubscribe", b"user-9", 16383])
        app.expect("PUBLISH user-9 e", 1)
        check([other.read()[2] for _ in range(2)] == [b"b", b"e"], "the other connection has lost its channel")
        listener.socket.sendall(encode("UNSUBSCRIBE"))
        check([listener.read() for _ in range(16127)][-1] == [b"unsubscribe", b"user-16126", 256], "the patterns must remain")
        check(app.pipeline("PUBLISH user-1 f", "PUBLISH user-7 g") == [0, 1], "the counts after UNSUBSCRIBE")
        swarm.drain()


def four_full_connections_leave_16384_subscriptions_to_small_clients():
    with Swarm() as swarm:
        node = serve(swarm)
        clients, names = [], [f"user-{i}" for i in range(16384)]

        def connect(count):
            clients.append(client := Client(node.redis, token_of(node)))
            check(count == 0 or subscribe(client, "SUBSCRIBE", names[:count]) == count, f"{count} subscriptions")
            return client

        for _ in range(4):
            connect(16384)
        greedy = connect(256)
        greedy.socket.sendall(encode("SUBSCRIBE more"))
        check(greedy.input.read() == b"", "a connection with 257 subscriptions has used the reserve")
        for _ in range(64):
            small = connect(256)
        connect(0).refuses("SUBSCRIBE more", "81920 subscriptions")
        connect(0).expect("PUBLISH user-255 a", 68)
        check(small.read() == [b"message", b"user-255", b"a"], "the message")
        swarm.drain()


CHAT = """
import asyncio, sys, django
from django.conf import settings
settings.configure(CHANNEL_LAYERS={name: {"BACKEND": "channels_redis.pubsub.RedisPubSubChannelLayer", "CONFIG": {"hosts": [sys.argv[1]]}}
                                   for name in ("default", "sender")})
django.setup()
from asgiref.testing import ApplicationCommunicator
from channels.generic.websocket import AsyncWebsocketConsumer
from channels.layers import get_channel_layer

class Chat(AsyncWebsocketConsumer):
    async def connect(self):
        await self.channel_layer.group_add(self.scope["path"], self.channel_name)
        await self.accept()

    async def chat_message(self, event):
        await self.send(event["text"])

async def main():
    users = {f"user-{i}": ApplicationCommunicator(Chat.as_asgi(), {"type": "websocket", "path": f"user-{i}"}) for i in range(1000)}
    for user in users.values():
        await user.send_input({"type": "websocket.connect"})
        assert (await user.receive_output(60))["type"] == "websocket.accept"
    for name in users:
        await get_channel_layer("sender").group_send(name, {"type": "chat.message", "text": name})
    print(sum([(await user.receive_output(60))["text"] == name for name, user in users.items()]), flush=True)
    __import__("os")._exit(0)

asyncio.run(main())
"""


@extended
def django_channels_delivers_to_1000_users_with_a_group_each():
    if not pathlib.Path("/usr/lib/python3/dist-packages/channels_redis").exists():
        return "SKIPPED: python3-channels-redis is missing (./dev test --all installs it)"
    with Swarm() as swarm:
        node = serve(swarm)
        command = ["/usr/bin/python3", "-c", CHAT, f"redis://app:{token_of(node)}@{node.redis}"]
        received = subprocess.check_output(command, text=True, timeout=200 * PATIENCE)
        check(received == "1000\n", f"{received} users have received their message")
    return ""


if __name__ == "__main__":
    main(a_connection_has_16384_subscriptions_with_256_patterns, four_full_connections_leave_16384_subscriptions_to_small_clients,
         django_channels_delivers_to_1000_users_with_a_group_each)
