// locks.mjs - holds locks over the Unix socket and over TCP. The process must exit by itself afterwards.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "ghostnet";
import { perform, settings } from "./driver.mjs";
import { fails } from "./portable.mjs";

const local = new Client({ dataDir: settings.dataDir, timeout: 5 }).space("todo"), remote = new Client(settings.nodes[1]).space("todo");
await assert.rejects(local.lock("a"), { code: "UNSUPPORTED" });
assert.deepEqual((await local.setVoters(["self"])).map((voter) => voter.self), [true]);
await local.put("synced", "", { wait: 2 }); // The other member then knows the voters.

const first = await remote.lock("a");
await fails(local.lock("a", { timeout: 0 }), "Timeout");
const waiter = local.lock("a");
const trueNow = Date.now;
Date.now = () => trueNow() + 60000; // A step of the wall clock ends no lock.
// This is longer than a grant, than the limit for heartbeats, and than the waiter's timeout.
assert.equal(await Promise.race([waiter, sleep(13000, "waiting")]), "waiting");
assert.ok(first.held && first.remaining > 5 && first.remaining <= 9);
await first.release();
const second = await Promise.race([waiter, sleep(3000, undefined, { ref: false })]);
assert.ok(second.fence > first.fence && !first.held && !first.signal.aborted);

await (await local.lock("monday", { once: true })).release();
await fails(remote.lock("monday", { once: true }), "Exists");

const job = await local.lock("tuesday", { once: true });
await perform("freeze");
const began = Date.now();
await once(second.signal, "abort");
assert.ok(Date.now() - began < 10000 && !second.held);
await fails(second.release(), "LockLost");
await sleep(10000 - (Date.now() - began)); // The job's last renewal has lapsed too.
assert.ok(job.held && job.remaining === Infinity && !job.signal.aborted);
await job.release();
assert.ok(!job.held);
await perform("thaw");
