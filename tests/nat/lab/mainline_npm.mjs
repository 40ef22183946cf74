// mainline_npm.mjs PREFIX - the bittorrent-dht nodes of tests/nat/libmainline.py, which starts this script inside a laboratory.
//
// PREFIX is the folder in which npm has installed the package. The input and output are those of mainline_libtorrent.py.
import crypto from "node:crypto";
import readline from "node:readline";

const { default: DHT } = await import(`${process.argv[2]}/node_modules/bittorrent-dht/client.js`);

// The package chooses random ids, which the client would not store at. This function follows BEP 42.
function idOf(host) {
  const id = crypto.randomBytes(20);
  const bytes = host.split(".").map((byte, i) => Number(byte) & [0x03, 0x0f, 0x3f, 0xff][i]);
  bytes[0] |= (id[19] & 7) << 5;
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  id.writeInt32BE((~crc & ~0x7ff) | (id.readInt32BE() & 0x7ff));
  return id;
}

function verify(signature, message, key) {
  const jwk = { kty: "OKP", crv: "Ed25519", x: Buffer.from(key).toString("base64url") };
  return crypto.verify(null, message, crypto.createPublicKey({ key: jwk, format: "jwk" }), signature);
}

async function start({ port, nodes, dead }) {
  const contacts = nodes.map(([host]) => ({ id: idOf(host), host, port }));
  const live = [];
  for (const contact of contacts.filter((_, number) => !dead.includes(number))) {
    const node = new DHT({ bootstrap: false, nodeId: contact.id, verify }); // The default bootstrap hosts are on the Internet.
    await new Promise((resolve) => node.listen(port, contact.host, resolve));
    node.nodes.removeAllListeners("ping"); // A full bucket would otherwise replace its dead nodes.
    for (const other of contacts) if (other !== contact) node.addNode({ ...other });
    live.push(node);
  }
  return live;
}

function storedSeq(node, key) {
  const target = crypto.createHash("sha1").update(Buffer.from(key, "hex")).digest();
  return new Promise((resolve) => node.get(target, { cache: false }, (_, item) => resolve(item?.seq ?? null)));
}

let live;
for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  live ??= await start(request);
  console.log(JSON.stringify(request.get ? { seq: await storedSeq(live.at(-1), request.get) } : {}));
}
process.exit(0);
