// A worker of redis_libraries.py.
import { readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Redlock } from "@sesamecare-oss/redlock";
import { Redis } from "ioredis";
import { RedisStore } from "rate-limit-redis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { Mutex } from "redis-semaphore";

const [library, url, path] = process.argv.slice(-3);
const client = new Redis(url, { maxRetriesPerRequest: null });
client.on("error", () => {}); // The client reconnects after a restart of its member.

async function incrementFile() {
  const number = Number(readFileSync(path, "utf8")) + 1;
  await setTimeout(2);
  writeFileSync(path, String(number));
  return number;
}

const libraries = {
  async "rate-limit-redis"() {
    const store = new RedisStore({ sendCommand: (...words) => client.call(...words) });
    await store.init({ windowMs: 3600000 });
    return async () => (await store.increment("user")).totalHits;
  },
  "rate-limiter-flexible"() {
    const limiter = new RateLimiterRedis({ storeClient: client, points: 1000, duration: 3600 });
    return async () => (await limiter.consume("user")).consumedPoints;
  },
  "redis-semaphore"() {
    return async () => {
      const mutex = new Mutex(client, "job", { lockTimeout: 60000, acquireTimeout: 60000 });
      await mutex.acquire();
      const number = await incrementFile();
      await mutex.release();
      return number;
    };
  },
  redlock() {
    const redlock = new Redlock([client], { retryCount: -1, retryDelay: 10, retryJitter: 5 });
    return () => redlock.using(["job-a", "job-b"], 60000, incrementFile);
  },
};

const takeNumber = await libraries[library]();
for await (const line of createInterface({ input: process.stdin })) {
  const numbers = [];
  while (numbers.length < Number(line)) numbers.push(await takeNumber());
  console.log(numbers.join(" "));
}
