"""libaioquic.py - a peer on aioquic for quic_peers.py. It runs with the Python of build/tools/quic-peers.

    libaioquic.py server CERT KEY ALPN
    libaioquic.py client PORT CA ALPN MODE [CERT KEY]

The server echoes bidirectional streams and datagrams, and prints a line of JSON for each connection."""
import asyncio
import json
import os
import sys

from aioquic.asyncio import QuicConnectionProtocol, connect, serve
from aioquic.quic import events
from aioquic.quic.configuration import QuicConfiguration


class Peer(QuicConnectionProtocol):
    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.report = {"alpn": "", "received": 0, "streams": 0, "datagrams": 0}
        self.responses = {}
        self.ended = asyncio.Queue()

    def quic_event_received(self, event):
        is_server = not self._quic.configuration.is_client
        if isinstance(event, events.HandshakeCompleted):
            self.report["alpn"] = event.alpn_protocol
        elif isinstance(event, events.DatagramFrameReceived):
            self.report["datagrams"] += 1
            if is_server:
                self._quic.send_datagram_frame(event.data)
        elif isinstance(event, events.StreamDataReceived):
            self.report["received"] += len(event.data)
            self.report["streams"] += event.end_stream
            if not is_server:
                self.responses.setdefault(event.stream_id, bytearray()).extend(event.data)
                if event.end_stream:
                    self.ended.put_nowait(event.stream_id)
            elif event.stream_id % 4 == 0 and self.report["alpn"] == "echo":
                self._quic.send_stream_data(event.stream_id, event.data, event.end_stream)
        elif isinstance(event, events.ConnectionTerminated) and is_server:
            print(json.dumps(self.report), flush=True)

    def send(self, data, is_oneway=False):
        stream = self._quic.get_next_available_stream_id(is_oneway)
        self._quic.send_stream_data(stream, data, end_stream=True)
        if is_oneway:  # Otherwise aioquic keeps the stream forever, and visits it for each packet.
            self._quic._streams[stream].receiver.is_finished = True

    async def exchange(self, data):
        self.send(data)
        self.transmit()
        return self.responses[await self.ended.get()]


async def run_server(cert, key, alpn):
    configuration = QuicConfiguration(is_client=False, alpn_protocols=[alpn], max_datagram_frame_size=65535)
    configuration.load_cert_chain(cert, key)
    server = await serve("127.0.0.1", 0, configuration=configuration, create_protocol=Peer)
    print(server._transport.get_extra_info("sockname")[1], flush=True)
    await asyncio.Future()


async def run_client(port, ca, alpn, mode, *identity):
    configuration = QuicConfiguration(alpn_protocols=[alpn], max_datagram_frame_size=65535, cafile=ca, server_name="localhost")
    if identity:
        configuration.load_cert_chain(*identity)
    async with connect("127.0.0.1", int(port), configuration=configuration, create_protocol=Peer) as peer:
        if mode == "echo":
            message = os.urandom(2_000_000)
            assert await peer.exchange(message) == message
        else:
            peer._quic.send_datagram_frame(b"")
            for _ in range(100):  # aioquic slows down with many waiting streams.
                for _ in range(100):
                    peer.send(b"one way", is_oneway=True)
                assert len(await peer.exchange((1000).to_bytes(8))) == 1000
            while peer._quic._streams:
                await peer.ping()
        print(json.dumps(peer.report))


asyncio.run((run_server if sys.argv[1] == "server" else run_client)(*sys.argv[2:]))
