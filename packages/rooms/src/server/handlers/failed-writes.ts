/** The writes that a handler has given up. Each is a row of the state topic, without its content, which may be erased. */
import { messageOf, rethrowAppError } from '@odradek/ports/errors';
import type { FailedWrite, HandlerFailures } from './api.ts';
import { requestErasure } from '../erasure/files.ts';
import { eraseErrorsOf } from '../erasure/stored-errors.ts';
import { ownerOf } from '../log/change-marks.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import {
  ERASED_ERROR,
  FAILURES_ROOM,
  parseFailure,
  topicOfFailure,
  type StoredFailure,
} from '../log/handler-rows.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { Failure, HandlerCalls } from './handler-calls.ts';
import { isErased } from './present-state.ts';
import { PreviousRows } from './previous-rows.ts';
import { countRows, readRows } from '../log/room-rows.ts';
import { atRoom, type Call } from '../peers/calls/api.ts';
import { sharingRuns } from '../waiting.ts';

const FAILURES_MAX = 10_000;
const ERROR_LENGTH_MAX = 500;
/** Nobody knows the rooms of records that have left the log. */
const NO_ROOM = '';

export class FailedWrites implements HandlerFailures {
  /** It follows the state topic, with a small delay. */
  count = 0;
  readonly #services: Services;
  readonly #calls: HandlerCalls;
  readonly #ready: () => Promise<void>;
  /** Of the state topic. No page can name it. */
  readonly #room: string;
  readonly #deliver: Call<StoredFailure, void>;
  readonly #losePrevious: Call<StoredFailure, void> | undefined;

  constructor(services: Services, calls: HandlerCalls, ready: () => Promise<void>) {
    this.#services = services;
    this.#calls = calls;
    this.#ready = ready;
    this.#room = FAILURES_ROOM + calls.handler.name;
    // An owner with another version of the topic does not know this name.
    this.#deliver = atRoom(
      services,
      `retry ${calls.handler.name} ${calls.topic} ${calls.version}`,
      (it) => this.#deliverHere(it),
    );
    if (calls.handler.previous)
      this.#losePrevious = atRoom(services, `discard ${calls.handler.name}`, (it: StoredFailure) =>
        this.#losePreviousHere(it),
      );
  }

  open(): Promise<void> {
    const recount = sharingRuns(() => this.#count());
    const listener = { onRecord: recount, onDeleted: recount };
    this.#services.logs.state.partition.listen(this.#room, listener);
    return recount();
  }

  /** Rejects if there are too many. */
  async add(
    partition: FollowedPartition,
    record: LogRecord,
    { error: cause, shown, previous = shown }: Failure,
  ): Promise<void> {
    const { logs, clock } = this.#services;
    if ((await countRows(logs.state.partition, this.#room)) >= FAILURES_MAX)
      throw new Error(`the handler has ${FAILURES_MAX} failures: retry or discard some`, { cause });
    const { room, offset } = record;
    const { topic, cluster } = partition.client;
    const id = idOf(partition, record);
    const stored: StoredFailure = {
      ...{ id, room, offset, topic },
      key: partition.hasRows ? record.key : null,
      authors: [...new Set([ownerOf(record), ownerOf(shown), ownerOf(previous)])],
      error: messageOf(cause).slice(0, ERROR_LENGTH_MAX),
      failedMs: Math.floor(clock.wallTimeMs()),
    };
    await logs.changeState(this.#room, id, () => JSON.stringify(stored));
    // An erasure during the call has not found this error.
    await partition.sync();
    if (!(await isErased(partition, shown)) && !(await isErased(partition, previous))) return;
    await eraseErrorsOf(this.#services, this.#room, [id]);
    await requestErasure(cluster, logs.state.partition.client.topic);
  }

  /** Each partition has at most one such entry, which keeps the first loss. So it needs no place in a full list. */
  addMissed({ client }: FollowedPartition, offset: number, error: string): Promise<void> {
    const { logs, clock } = this.#services;
    const { topic, partition } = client;
    const id = `${topic}/${partition}/expired`;
    const stored: StoredFailure = {
      ...{ id, room: NO_ROOM, offset, topic, key: null, authors: [], error },
      failedMs: Math.floor(clock.wallTimeMs()),
    };
    return logs.changeState(this.#room, id, (text) => (text ? undefined : JSON.stringify(stored)));
  }

  async list(): Promise<FailedWrite[]> {
    return (await this.#read((state) => readRows(state, this.#room)))
      .map(({ value }) => parseFailure(value!))
      .map(({ id, room, error, failedMs }) => ({ id, room, error, failedMs }))
      .toSorted((a, b) => a.failedMs - b.failedMs);
  }

  async retry(id: string): Promise<boolean> {
    const row = await this.#read((state) => state.row(this.#room, id));
    if (row === undefined) return false;
    const stored = parseFailure(row.value!);
    if (stored.room === NO_ROOM) throw notInLog(id);
    await this.#deliver(stored);
    await this.#remove(id);
    return true;
  }

  async #deliverHere(stored: StoredFailure): Promise<void> {
    const { partition } = this.#services.logs.of(this.#calls.topic, stored.room);
    const record = await recordOf(partition, stored).catch(async (error: unknown) => {
      const isOfRow = this.#calls.handler.previous && topicOfFailure(stored) === this.#calls.topic;
      if (!(error instanceof RangeError) || !isOfRow || !stored.key) throw error;
      // Compaction has removed the row's tombstone.
      const rows = await PreviousRows.of(this.#services, this.#calls.handler.name, partition);
      await rows.repeatRemoval(stored.room, stored.key);
      return undefined;
    });
    const attempt = { partition, number: 1, isPresent: true, overtakenUntil: Infinity };
    const failure = record && (await this.#calls.deliver(record, attempt, stored.id));
    if (failure !== undefined) rethrowAppError(failure.error);
  }

  async discard(id: string): Promise<boolean> {
    const row = await this.#read((state) => state.row(this.#room, id));
    if (row === undefined) return false;
    const stored = parseFailure(row.value!);
    if (stored.room !== NO_ROOM) await this.#losePrevious?.(stored);
    await this.#remove(id);
    return true;
  }

  /** Otherwise a value on which the handler fails would return as `previous` with each write of its row. */
  async #losePreviousHere({ room, key }: StoredFailure): Promise<void> {
    if (!key) return;
    const { partition } = this.#services.logs.of(this.#calls.topic, room);
    const rows = await PreviousRows.of(this.#services, this.#calls.handler.name, partition);
    await rows.lose(room, key);
  }

  #remove(id: string): Promise<void> {
    return this.#services.logs.changeState(this.#room, id, (text) => (text ? null : undefined));
  }

  async #read<T>(read: (state: FollowedPartition) => Promise<T>): Promise<T> {
    await this.#ready();
    const { partition } = this.#services.logs.state;
    return partition.whenSynced(() => read(partition));
  }

  /** Never rejects. */
  async #count(): Promise<void> {
    const { logs, warnings } = this.#services;
    const { partition } = logs.state;
    try {
      await partition.whenUpToDate();
      this.count = await countRows(partition, this.#room);
    } catch (error) {
      if (!partition.changes.isClosed)
        warnings.warn("a handler's failures cannot be counted", { error });
    }
  }
}

/** Undefined if the write was erased. */
export async function recordOf(
  partition: FollowedPartition,
  failure: Omit<StoredFailure, 'error' | 'failedMs'> & { readonly error?: string },
): Promise<LogRecord | undefined> {
  const { id, room, offset, key, error } = failure;
  if (topicOfFailure(failure) === partition.client.topic) {
    await partition.sync();
    const [record] = (await partition.reach(offset))
      ? (await partition.read(room, [offset])).records
      : [];
    if (record !== undefined && idOf(partition, record) === id) return record;
    if (error === ERASED_ERROR) return undefined;
    // Compaction has removed this version of the row.
    const row = key ? await partition.row(room, key, true) : undefined;
    if (row !== undefined) return row;
  }
  throw notInLog(id);
}

const notInLog = (id: string): RangeError =>
  new RangeError(`the log does not have the write ${id} any more: discard it`);
