// A lock that is exclusive among all members of a space.
import type { Api } from "./api.js";
import { LockLost } from "./errors.js";
import type { Schemas } from "./schema.js";
import type { Exchange } from "./transport.js";

type Line = { held?: Schemas["LockHeld"] };
type Path = { space: string; name: string };

/** The clock of a remote node may be slower than this machine's clock by this fraction. */
const DRIFT_MAX = 0.001;
/** The time that a node gets to report its own timeout, in seconds. */
const RESPONSE_SECONDS = 15;

export interface LockOptions {
  /** Throws Exists if any member has started this job in the last 30 days. Such a lock is never lost, because its key stops the others. */
  once?: boolean;
  /** Throws Timeout after this many seconds. By default, the wait has no limit. */
  timeout?: number;
}

/** Returns the milliseconds of a clock that counts a suspend. A browser has only the wall clock, which can be set. */
function readSuspendClock(): number {
  const os = (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.("node:os");
  return os ? os.uptime() * 1000 : Date.now();
}

/** Returns a function that gives the milliseconds since this call. */
function startStopwatch(): () => number {
  const monotonic = performance.now(), withSuspend = readSuspendClock();
  return () => Math.max(performance.now() - monotonic, readSuspendClock() - withSuspend);
}

/** A lock that the node renews until it is released or lost. */
export class Lock {
  /** The fence is higher for each new holder. A paused program can outlive its lock, so other systems should refuse a lower fence. */
  fence = 0;
  readonly #loss = new AbortController();
  /** Aborts with LockLost when the lock is lost. */
  readonly signal = this.#loss.signal;

  readonly #elapsed = startStopwatch();
  /** The node's times count from its receipt of the request. That was at this time of #elapsed, or later. */
  #origin = 0;
  #reportedAt = 0;
  #until = 0;
  #secret = 0;
  #hasEnded = false;
  /** True until a lock with `once` is released. Its job continues if the renewals end. */
  #isRunningJob = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `holder` names the heartbeats that show a remote node that this client is alive, even behind a proxy. */
  private constructor(private readonly api: Api, private readonly exchange: Exchange, private readonly path: Path, private readonly holder?: number) {}

  static async acquire(api: Api, path: Path, { once = false, timeout }: LockOptions): Promise<Lock> {
    const seconds = timeout === undefined ? undefined : Math.ceil(timeout || 1);
    const holder = api.isRemote ? 1 + Math.floor(Math.random() * 2 ** 52) : undefined;
    const lock = new Lock(api, api.newExchange((seconds ?? Infinity) + RESPONSE_SECONDS), path, holder);
    try {
      const lines = await api.lines<"acquireLock", Line>(lock.exchange, "acquireLock", { path, query: { once: Number(once), timeout: seconds, holder } });
      lock.#renew((await lines.next()).value);
      lock.#isRunningJob = once;
      if (!lock.held) lock.signal.throwIfAborted();
      void lock.#readRenewals(lines);
      return lock;
    } catch (error) {
      lock.#end();
      throw error;
    }
  }

  #renew({ held }: Line): void {
    if (!held) throw new LockLost("another program has released the lock", "EXPIRED");
    if (this.holder) {
      // Two clocks drift apart, but a line cannot arrive before it was sent.
      this.#origin = Math.min(this.#origin + DRIFT_MAX * (held.at_ms - this.#reportedAt), this.#elapsed() - held.at_ms);
      this.api.call("sendHeartbeat", { path: { holder: String(this.holder) } }).catch(() => undefined); // The stream reports a failure.
    }
    this.fence = held.fence;
    this.#secret = held.secret;
    this.#reportedAt = held.at_ms;
    this.#until = this.#origin + held.at_ms + held.trust_ms;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#expire(), this.#until - this.#elapsed());
  }

  async #readRenewals(lines: AsyncIterable<Line>): Promise<void> {
    try {
      for await (const line of lines) if (!this.#hasEnded) this.#renew(line);
    } catch (cause) {
      this.#end(new LockLost((cause as Error).message, "EXPIRED", { cause }));
    }
  }

  #expire(): void {
    this.#end(new LockLost("the lock was lost, because no renewal has arrived in time", "EXPIRED"));
  }

  #end(loss?: LockLost): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    clearTimeout(this.#timer);
    this.exchange.close();
    if (loss && !this.#isRunningJob) this.#loss.abort(loss);
  }

  /** The seconds for which the lock is certain without a further renewal, or 0 if the lock was lost or released. */
  get remaining(): number {
    return this.#isRunningJob ? Infinity : this.#leasedSeconds();
  }

  #leasedSeconds(): number {
    const ms = this.#until - this.#elapsed();
    if (ms <= 0) this.#expire();
    return this.#hasEnded ? 0 : ms / 1000;
  }

  /** False after the lock was lost or released. */
  get held(): boolean {
    return this.remaining > 0;
  }

  /** Lets the next holder start. Throws LockLost if the lock was lost before, so that the work was not protected. */
  async release(): Promise<void> {
    const wasHeld = this.#leasedSeconds() > 0;
    this.#isRunningJob = false;
    this.#end();
    this.signal.throwIfAborted();
    // After a failure, the lock lapses within ten seconds.
    if (wasHeld) await this.api.call("releaseLock", { path: this.path, query: { secret: this.#secret } }).catch(() => undefined);
  }
}
