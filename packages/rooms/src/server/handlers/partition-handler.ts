/**
 * Runs a handler for one partition. A server that sees work claims the partition's progress with a conditional write, and
 * gives it back when all is done. So an idle handler has no holder, and costs nothing. A holder that falls silent is
 * replaced after `LEASE_MS`, or at once by its own next run.
 */
import { versionOf } from '@odradek/client/versions';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';
import { Changes, retryPauseMs } from '../waiting.ts';
import { isWrite } from './handler-calls.ts';
import { OpenWrites, type HandlerParts } from './open-writes.ts';
import { ProgressRow, type Progress } from './progress.ts';

const LEASE_MS = 5000;
/** How often a holder writes the progress if that has changed, and otherwise. */
const SAVE_MS = 250;
const RENEW_MS = 1000;
/** A holder waits this long for more work, so that a trickle of writes does not cost a claim each. */
const LINGER_MS = 1000;
/** How long a server that stops waits for the calls that run. */
export const GRACE_MS = 2000;
const RETRY_MS_MAX = 5000;

export class PartitionHandler {
  readonly #parts: HandlerParts;
  readonly #partition: FollowedPartition;
  readonly #row: ProgressRow;
  readonly #holder: string;
  readonly #stopping: Changes;
  /** The offset of a record that only a newer version of the app can read. */
  #tooNewAt = -1;
  /** Set while it waits for a record or for a newer server. Tells whether it still does. */
  #rests: (() => boolean) | undefined;

  /** `holder` names this server. No two servers that run at the same time have the same. */
  constructor(parts: HandlerParts, partition: FollowedPartition, holder: string) {
    const { topic, partition: number } = partition.client;
    this.#parts = parts;
    this.#partition = partition;
    this.#row = new ProgressRow(parts.services, `${parts.calls.handler.name}/${topic}/${number}`);
    this.#holder = holder;
    this.#stopping = new Changes(parts.services.clock);
  }

  get isIdle(): boolean {
    return this.#rests?.() === true;
  }

  /** Fixes where a new handler begins. That must come before the server takes writes. */
  async open(): Promise<Progress> {
    for (;;) {
      const { topicId, nextOffset } = this.#partition;
      const next = this.#parts.calls.handler.from === 'earliest' ? 0 : nextOffset;
      const progress =
        (await this.#row.read()) ??
        (await this.#row.replace(undefined, { topicId, next, open: [] }));
      if (progress !== undefined) return progress;
    }
  }

  /** Resolves after `stop`. */
  async run(): Promise<void> {
    const { services, calls } = this.#parts;
    for (let failures = 0; !this.#stopping.isClosed;)
      try {
        if (failures > 0)
          await this.#stopping.pause(retryPauseMs(services.random, failures, RETRY_MS_MAX));
        const claimed = await this.#claim();
        if (claimed !== undefined) await this.#work(claimed.progress, claimed.sentMs);
        failures = 0;
      } catch (error) {
        failures++;
        if (!this.#stopping.isClosed)
          services.warnings.warn('a handler cannot go on now', {
            handler: calls.handler.name,
            error,
          });
      }
  }

  stop(): void {
    this.#stopping.close();
    this.#partition.changes.notify();
    this.#parts.services.logs.state.partition.changes.notify();
  }

  get #nowMs(): number {
    return this.#parts.services.clock.monotonicMs();
  }

  /** Waits for work that nobody else does. Undefined if another server is faster, or this one stops. */
  async #claim(): Promise<{ progress: Progress; sentMs: number } | undefined> {
    const partition = this.#partition;
    const state = this.#parts.services.logs.state.partition;
    let seen = { revision: -1, atMs: 0 };
    while (!this.#stopping.isClosed) {
      const [stateOffset, { restarts }] = [state.nextOffset, partition];
      const stored = await this.open();
      const { next, open } = await this.#placeOf(stored);
      if (stored.revision !== seen.revision)
        seen = { revision: stored.revision, atMs: this.#nowMs };
      const isOfOther = (stored.holder ?? this.#holder) !== this.#holder;
      const isDone = (): boolean => open.length === 0 && partition.nextOffset <= next;
      if (isDone() && next === stored.next)
        await this.#rest(partition, () => isDone() && partition.restarts === restarts);
      else if (next <= this.#tooNewAt || open.includes(this.#tooNewAt)) {
        await this.#stopping.pause(SAVE_MS);
        await this.#rest(state, () => state.nextOffset === stateOffset);
      } else if (isOfOther && this.#nowMs - seen.atMs < LEASE_MS)
        await this.#stopping.pause(SAVE_MS);
      else {
        const sentMs = this.#nowMs;
        const { topicId } = partition;
        const progress = await this.#row.replace(stored, {
          topicId,
          next,
          open,
          holder: this.#holder,
        });
        return progress && { progress, sentMs };
      }
    }
    return undefined;
  }

  async #rest({ changes }: FollowedPartition, rests: () => boolean): Promise<void> {
    this.#rests = rests;
    await changes.until(() => !rests() || this.#stopping.isClosed);
    this.#rests = undefined;
  }

  /** The topic may have been created again, or restored from a backup. */
  async #placeOf({ topicId, next, open }: Progress): Promise<Pick<Progress, 'next' | 'open'>> {
    const partition = this.#partition;
    await partition.whenCurrent();
    const end = partition.nextOffset;
    if (topicId === partition.topicId && (await partition.reach(next - 1))) return { next, open };
    this.#tooNewAt = -1;
    if (topicId !== partition.topicId) return { next: 0, open: [] };
    return { next: end, open: open.filter((offset) => offset < end) };
  }

  async #work(claimed: Progress, claimedMs: number): Promise<void> {
    const partition = this.#partition;
    const { restarts } = partition;
    const writes = new OpenWrites(this.#parts, partition);
    let [stored, savedMs, savedCount, busyMs] = [
      claimed as Progress | undefined,
      claimedMs,
      0,
      claimedMs,
    ];
    let { next } = claimed;
    let ahead = { records: [] as LogRecord[], next };
    const save = async (holder: string | undefined): Promise<void> => {
      const { topicId } = claimed;
      [savedMs, savedCount] = [this.#nowMs, writes.doneCount];
      stored = await this.#row.replace(stored, { topicId, next, open: writes.offsets, holder });
    };
    const mayRead = (): boolean =>
      !writes.isFull && next < partition.nextOffset && next !== this.#tooNewAt;
    const isOver = (): boolean => this.#stopping.isClosed || partition.restarts !== restarts;

    const resumed = await partition.readAll(claimed.open);
    if (resumed.some((record) => this.#isTooNew(record)))
      return void (await this.#row.replace(claimed, { ...claimed, holder: undefined }));
    try {
      for (const record of resumed) writes.add(record);
      while (stored !== undefined && !isOver()) {
        writes.allowUntil(savedMs + LEASE_MS);
        if (!writes.isEmpty || writes.doneCount !== savedCount) busyMs = this.#nowMs;
        if (this.#nowMs - savedMs >= (writes.doneCount === savedCount ? RENEW_MS : SAVE_MS))
          await save(this.#holder);
        else if (mayRead()) {
          if (ahead.records.length === 0) {
            const read = await readOnward(partition, next);
            ahead = { records: read.records.filter(isWrite).toReversed(), next: read.next };
          }
          const { records } = ahead;
          while (records.length > 0 && !writes.isFull && !this.#isTooNew(records.at(-1)!))
            writes.add(records.pop()!);
          next = records.at(-1)?.offset ?? ahead.next;
        } else if (writes.isEmpty && (next === this.#tooNewAt || this.#nowMs - busyMs >= LINGER_MS))
          break;
        else await partition.changes.until(() => mayRead() || isOver(), SAVE_MS);
      }
    } finally {
      await writes.stop(GRACE_MS);
    }
    if (stored !== undefined) await save(undefined);
  }

  #isTooNew(record: LogRecord): boolean {
    const { name: handler, topic } = this.#parts.calls.handler;
    if (record.value === null || versionOf(record) <= (topic.version ?? 1)) return false;
    this.#tooNewAt = record.offset;
    this.#parts.services.warnings.warn(
      'a handler waits for a server with a newer version of the app',
      { handler },
    );
    return true;
  }
}
