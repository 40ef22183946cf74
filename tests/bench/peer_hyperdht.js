// tests/bench/peer_hyperdht.js - forwards a TCP port over hyperdht, for streams.py.
// Usage: peer_hyperdht.js bootstrap|server|client BOOTSTRAP_HOST OWN_HOST [PORT]
// The nodes know only the benchmark's own bootstrap node. Like hyperdht's own proxies, the client opens one hyperdht
// connection for each TCP connection.
const net = require("net");
const DHT = require("hyperdht");

const [role, bootstrapHost, host, port] = process.argv.slice(2);
const BOOTSTRAP_PORT = 49000;
const serverKeys = DHT.keyPair(Buffer.alloc(32, 1));
const options = { bootstrap: [`${bootstrapHost}:${BOOTSTRAP_PORT}`], host, firewalled: false };

function join(socket, stream) {
  socket.setNoDelay(true);
  socket.on("error", () => stream.destroy());
  stream.on("error", () => socket.destroy());
  socket.pipe(stream).pipe(socket);
}

async function main() {
  if (role === "bootstrap") {
    await DHT.bootstrapper(BOOTSTRAP_PORT, host, { host }).ready();
  } else if (role === "server") {
    const node = new DHT({ ...options, port: 49001, ephemeral: false });
    await node.ready();
    const accept = (stream) => join(net.connect({ host: "127.0.0.1", port: +port, allowHalfOpen: true }), stream);
    await node.createServer({ reusableSocket: true }, accept).listen(serverKeys);
  } else {
    const node = new DHT({ ...options, port: 49002 });
    const dial = (socket) => join(socket, node.connect(serverKeys.publicKey, { reusableSocket: true }));
    net.createServer({ allowHalfOpen: true }, dial).listen(+port, "127.0.0.1");
  }
  console.log("ready");
}

main();
