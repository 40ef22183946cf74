// in_node.mjs - uses the package over the Unix socket and over TCP. The process must exit by itself afterwards.
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, openAsBlob, readFileSync, writeFileSync } from "node:fs";
import { Client, text } from "ghostnet";
import { perform, settings } from "./driver.mjs";
import { checkPackage, fails, revokingEndsAWatch } from "./portable.mjs";

const node = new Client({ dataDir: settings.dataDir }), [limited, other] = settings.nodes.map((options) => new Client(options));
await checkPackage({ node, other, text, perform });

const { link } = await other.upload("é 2.bin", new Uint8Array(500000));
let reported;
assert.equal((await node.fetch(link, { progress: ({ have }) => (reported = have) })).name, "é 2.bin");
assert.deepEqual([reported, (await limited.readFile(link)).length], [500000, 500000]);
assert.match((await node.upload("next", new Uint8Array(500001), { since: link })).link, /&patch=/);
await fails(node.fetch(`ghost:${"b".repeat(51)}a?size=5`, { timeout: 0.3 }), "Timeout");
await node.fetch((await other.upload("script", await openAsBlob("driver.mjs"))).link, { path: "copy" });
assert.deepEqual(readFileSync("copy"), readFileSync("driver.mjs"));
assert.equal(text(await node.readFile((await node.share("portable.mjs")).link)), readFileSync("portable.mjs", "utf8"));
mkdirSync("site");
for (const name of ["site/.env", "site/a.log", "site/page"]) writeFileSync(name, "*.log");
writeFileSync("mixed", Buffer.concat([Buffer.from("\ufeff*.log\r\n", "utf16le"), Buffer.from("a.key\n")]));
await fails(node.share("site", { excludeFrom: "mixed" }), "Invalid");
writeFileSync("rules", "\ufeff*.log\r\n", "utf16le");
const site = await node.share("site/.", { exclude: [".env", "site"], excludeFrom: "rules" });
assert.deepEqual([site.size, site.unmatched], [5, ["site"]]);
for (const exclude of [new Set(["/site/a.log"]), "*.log"]) assert.equal((await node.share("site", { exclude, all: true })).size, 10);
for (const exclude of [/log$/, [/log$/], { log: true }]) await fails(node.share("site", { exclude }), "Invalid");
const screened = await node.share("site");
assert.deepEqual([screened.size, screened.omitted, screened.skipped], [10, 1, 1]);
mkdirSync("tool");
for (const name of ["tool/rules", "tool/tool"]) writeFileSync(name, "/tool");
chmodSync("tool/rules", 0o640);
for (const [mask, isMarked] of [[0o022, true], [0o027, false]]) {
  const old = process.umask(mask), own = await node.share("tool", { excludeFrom: "tool/rules" });
  process.umask(old);
  assert.deepEqual([own.size, own.link.includes("&protected=")], [5, isMarked]);
}
assert.equal((await node.call("listPeers", {})).peers.length, 1);
const large = await node.createSpace("large", { largeValues: true });
await large.put("key", new Uint8Array(100000));
assert.equal((await large.get("key")).length, 100000);
assert.throws(() => new Client({ token: "ignored" }), { name: "Invalid" });

await revokingEndsAWatch(limited, perform);
await fails(limited.upload("refused", new Blob(["x"])), "Denied");
