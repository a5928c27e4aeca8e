/**
 * The writes whose handler has asked for a file that is still pending. Each is a row of the state topic, so its room goes on,
 * and it can wait for weeks. The server that completes the upload calls the handler again, as a retry of a failure does.
 */
import { backoffMs } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import { isOutage } from '../failure-policy.ts';
import { availabilityOf } from '../files/availability.ts';
import { awaitedBy, type FilePending } from '../files/contents/errors.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { DEFERRED_ROOM } from '../log/handler-rows.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readRows } from '../log/room-rows.ts';
import { atRoom, type Call } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import type { Turns } from '../users/turns.ts';
import type { Changes } from '../waiting.ts';
import { recordOf, type FailedWrites } from './failed-writes.ts';
import { BACKOFF, OUTAGE_MS_MAX, type HandlerCalls } from './handler-calls.ts';

const WRITES_MAX = 20_000;
const WRITES_OF_ROOM_MAX = 1000;
/** A sweep finds the files whose arrival a crash has hidden, those that are lost, and those to which nothing refers any more. */
const SWEEP_MS = 60_000;
const SWEPT_WRITES_MAX = 100;

interface DeferredWrite {
  readonly id: string;
  readonly room: string;
  readonly topic: string;
  readonly offset: number;
  /** Of a row. */
  readonly key: string | null;
  readonly awaited: FilePending['awaited'];
}

interface Resumption extends DeferredWrite {
  readonly attempt: number;
  /** The results after which the write is given up. */
  readonly finalResults: readonly Result[];
}

/** 'settled': the row is deleted, or names the next file that the handler has asked for. */
type Result = 'settled' | 'error' | 'outage';

interface Parts {
  readonly services: Services;
  readonly calls: HandlerCalls;
  readonly failures: FailedWrites;
  readonly turns: Turns;
}

const parse = (value: Uint8Array): DeferredWrite => JSON.parse(utf8Decode(value)) as DeferredWrite;

export class DeferredWrites {
  readonly #parts: Parts;
  readonly #changes: Changes;
  readonly #serving: () => Promise<void>;
  readonly #room: string;
  readonly #callAgain: Call<Resumption, Result>;
  /** By id. It follows the state topic. */
  readonly #writes = new Map<string, DeferredWrite>();
  /** By id: whether a write that is being resumed has to be looked at once more. */
  readonly #resuming = new Map<string, boolean>();
  #taskCount = 0;

  /** The app must have files. Closing `changes` ends all work. */
  constructor(parts: Parts, changes: Changes, serving: () => Promise<void>) {
    const { services, calls, turns } = parts;
    this.#parts = parts;
    this.#changes = changes;
    this.#serving = serving;
    this.#room = DEFERRED_ROOM + calls.handler.name;
    this.#callAgain = atRoom(
      services,
      `resume ${calls.handler.name} ${calls.topic} ${calls.version}`,
      (it: Resumption) => turns.run(it.room, () => this.#callHere(it)),
    );
  }

  get count(): number {
    return this.#writes.size;
  }

  get isIdle(): boolean {
    return this.#taskCount === 0;
  }

  get #state(): FollowedPartition {
    return this.#parts.services.logs.state.partition;
  }

  async open(): Promise<void> {
    this.#state.listen(this.#room, { onRecord: (row) => this.#note(row) });
    await this.#load();
    this.#parts.services.files!.contents.onArrival((room, key) =>
      this.#spawn(async () => {
        await this.#state.sync();
        for (const { id, awaited } of this.#writes.values())
          if (awaited.key === key && awaited.room === room) this.#resume(id);
      }),
    );
    // It rejects only if the server does not start, or when it closes.
    this.#sweepRegularly().catch(() => {});
  }

  /** False if too many wait. */
  async add(
    partition: FollowedPartition,
    record: LogRecord,
    awaited: FilePending['awaited'],
  ): Promise<boolean> {
    const { room, offset } = record;
    const ofRoom = [...this.#writes.values()].filter((write) => write.room === room);
    if (this.count >= WRITES_MAX || ofRoom.length >= WRITES_OF_ROOM_MAX) return false;
    const id = idOf(partition, record);
    const key = partition.hasRows ? record.key : null;
    const write: DeferredWrite = { id, room, topic: partition.client.topic, offset, key, awaited };
    await this.#parts.services.logs.changeState(this.#room, id, () => JSON.stringify(write));
    // The file may have arrived before the row.
    this.#resume(id);
    return true;
  }

  async #load(): Promise<void> {
    await this.#state.whenUpToDate();
    for (const row of await readRows(this.#state, this.#room)) this.#note(row);
  }

  #note({ key, value }: LogRecord): void {
    if (value === null) this.#writes.delete(key!);
    else this.#writes.set(key!, parse(value));
    this.#changes.notify();
  }

  async #sweepRegularly(): Promise<never> {
    await this.#serving();
    let { restarts } = this.#state;
    // A server that never runs for long would otherwise look at the same writes each time.
    for (let at = this.#parts.services.random.uint32(); ; at += SWEPT_WRITES_MAX) {
      if (restarts !== this.#state.restarts) this.#spawn(() => this.#load());
      ({ restarts } = this.#state);
      const ids = [...this.#writes.keys()];
      for (let step = 0; step < Math.min(ids.length, SWEPT_WRITES_MAX); step++)
        this.#resume(ids[(at + step) % ids.length]!);
      await this.#changes.until(() => this.count > 0 || restarts !== this.#state.restarts);
      await this.#changes.pause(SWEEP_MS);
    }
  }

  /** A later sweep makes up for a task that fails. */
  #spawn(task: () => Promise<void>): void {
    const { services, calls } = this.#parts;
    this.#taskCount++;
    void task()
      .catch((error: unknown) => {
        if (!this.#changes.isClosed)
          services.warnings.warn('a handler cannot go on now', {
            handler: calls.handler.name,
            error,
          });
      })
      .finally(() => this.#taskCount--);
  }

  #resume(id: string): void {
    const isRunning = this.#resuming.has(id);
    this.#resuming.set(id, true);
    if (isRunning) return;
    this.#spawn(async () => {
      try {
        while (this.#resuming.get(id)) {
          this.#resuming.set(id, false);
          await this.#callWhileDue(id);
        }
      } finally {
        this.#resuming.delete(id);
      }
    });
  }

  async #callWhileDue(id: string): Promise<void> {
    const { services, calls } = this.#parts;
    const patientUntilMs = services.clock.monotonicMs() + OUTAGE_MS_MAX;
    let errors = 0;
    for (let attempt = 1; ; attempt++) {
      const write = await this.#ifDue(id);
      if (write === undefined || this.#changes.isClosed) return;
      const finalResults: Result[] = [];
      if (errors + 1 >= calls.handler.attempts) finalResults.push('error');
      if (services.clock.monotonicMs() > patientUntilMs) finalResults.push('outage');
      const result = await this.#callAgain({ ...write, attempt, finalResults });
      if (result === 'error') errors++;
      if (result === 'settled') await this.#state.sync();
      else await this.#changes.pause(backoffMs(BACKOFF, attempt, services.random));
    }
  }

  /** The write, unless it is done, or its file is still expected. */
  async #ifDue(id: string): Promise<DeferredWrite | undefined> {
    const { services } = this.#parts;
    const row = await this.#state.row(this.#room, id);
    if (row === undefined) return void this.#writes.delete(id);
    const write = parse(row.value!);
    const { room, key } = write.awaited;
    const file = await services.files!.references.find(room, key);
    return file && (await availabilityOf(services, room, file)) === 'pending' ? undefined : write;
  }

  async #callHere({ attempt, finalResults, ...write }: Resumption): Promise<Result> {
    const { services, calls, failures } = this.#parts;
    const { logs, warnings, logger } = services;
    const { id, room } = write;
    const fields = { handler: calls.handler.name, room, id };
    const { partition } = logs.of(calls.topic, room);
    const record = await recordOf(partition, write).catch((error: unknown) => {
      if (!(error instanceof RangeError)) throw error;
      return void warnings.warn('a write has left the log while it waited for a file', fields);
    });
    const outOfOrder = { partition, number: attempt, isPresent: true, overtakenUntil: Infinity };
    const failure = record && (await calls.deliver(record, outOfOrder, id));
    const awaited = awaitedBy(failure?.error);
    // A handler that repeats an old error would otherwise be called without a pause.
    const awaitsAnother =
      awaited && (awaited.key !== write.awaited.key || awaited.room !== write.awaited.room);
    if (record && failure && !awaitsAnother) {
      const { error, isFinal, needsVersion } = failure;
      const result = isOutage(error) || needsVersion !== undefined ? 'outage' : 'error';
      if (!isFinal && !finalResults.includes(result)) {
        warnings.warn('a handler has failed, and will be called again', { ...fields, error });
        return result;
      }
      await failures.add(partition, record, failure);
      logger.error('a handler has given up a write: see `failures`', { ...fields, error });
    }
    const next = awaitsAnother ? JSON.stringify({ ...write, awaited }) : null;
    await logs.changeState(this.#room, id, (text) => (text ? next : undefined));
    return 'settled';
  }
}
