/** Turns a record into a call of an app's handler. */
import { lifted, versionOf } from '@odradek/client/versions';
import { Tally } from '@odradek/ports/metrics';
import type {
  HandledChange,
  HandledErasure,
  HandledWrite,
  HandlerContext,
} from '../../app/handler-api.ts';
import type { CheckedHandler } from '../../app/rules.ts';
import { ID_HEADER, headerText, targetOf } from '../../records/changes.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { keyInTable, splitName, tableOfKey } from '../../queries/tables.ts';
import { RESERVED_HEADERS } from '../../records/keys.ts';
import { NOBODY } from '../erasure/files.ts';
import { isOutage } from '../failure-policy.ts';
import { awaitedBy } from '../files/contents/errors.ts';
import { changeIn, erasedBefore, eventDigestIn, ownerOf, rewriteIn } from '../log/change-marks.ts';
import { recordOrTrace } from '../log/record-or-trace.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { REPEATED_HEADER } from '../log/given-versions.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { Changes } from '../waiting.ts';
import { eventOffsetOf, isErased, isErasure, latestOf, survivorsOf } from './present-state.ts';
import { PreviousRows, type Previous } from './previous-rows.ts';
import { timelyRooms } from './timely-rooms.ts';

/**
 * A handler may pass its headers on to `publish`, which refuses those of the servers. So the id for `sharedIdOf` is a hidden
 * property of the list.
 */
function headersForHandler(shown: LogRecord): LogRecord['headers'] {
  const headers = shown.headers.filter((header) => !header.key.startsWith(RESERVED_HEADERS));
  const id = headerText(shown, ID_HEADER) ?? targetOf(shown);
  return id === undefined ? headers : Object.defineProperty(headers, ID_HEADER, { value: id });
}

/** How often a call out of order is repeated because its value has changed meanwhile. */
const ROUNDS_MAX = 10;
/** A service may answer one write with status 500 for ever. */
export const OUTAGE_MS_MAX = 86_400_000;
export const BACKOFF = { firstMs: 1000, maxMs: 60_000, jitter: 0.25 };

const LOST = { previous: undefined, isPreviousLost: true } as const;
type PreviousFields =
  | typeof LOST
  | { readonly previous: object | null; readonly isPreviousLost: false };

/** The handler has thrown or is late, or the record does not fit its topic. */
export interface Failure {
  readonly error: unknown;
  /** Whether another attempt is in vain. */
  readonly isFinal: boolean;
  /** The record whose value the error may quote. */
  readonly shown: LogRecord;
  /** The earlier version that it may quote, too. */
  readonly previous?: LogRecord | undefined;
  /** Set if only a server with this version of the topic can read the value. */
  readonly needsVersion?: number;
}

export interface Attempt {
  readonly partition: FollowedPartition;
  /** From 1. */
  readonly number: number;
  /** Whether the handler gets the present value instead of the record's. */
  readonly isPresent: boolean;
  /** The handler may have had later writes, below this offset. Infinity if it may get them at the same time. */
  readonly overtakenUntil: number;
  /** Resolves when a call may begin. */
  whenAllowed?(): Promise<unknown>;
}

export class HandlerCalls {
  readonly handler: CheckedHandler;
  /** The name of the topic, also for a handler of one of its tables. */
  readonly topic: string;
  readonly outcomes: Tally<'Returned' | 'Error' | 'Timeout' | 'Deferred'> = new Tally([
    'Returned',
    'Error',
    'Timeout',
  ]);
  /** A handler with `previous` has ended a call for this version of a row after its time. */
  onLateEnd: (partition: FollowedPartition, shown: LogRecord) => void = () => {};
  readonly #table: string;
  readonly #services: Services;
  readonly #room: HandlerContext['room'];
  readonly #changes: Changes;

  /** Closing `changes` ends the wait for all calls. */
  constructor(
    handler: CheckedHandler,
    services: Services,
    room: HandlerContext['room'],
    changes: Changes,
  ) {
    this.handler = handler;
    [this.topic, this.#table] = splitName(handler.topic.name);
    this.#services = services;
    this.#room = room;
    this.#changes = changes;
  }

  get version(): number {
    return this.handler.topic.version ?? 1;
  }

  /** False for the servers' notes, the rows of other tables, and a record without a room. */
  wants(partition: FollowedPartition, record: LogRecord): boolean {
    if (record.room === '' || this.#isOfOtherTable(partition, record)) return false;
    const { onErased, previous } = this.handler;
    if (record.value === null && headerText(record, REPEATED_HEADER) !== undefined) return previous;
    // A row that an erasure has kept has only lost its author. That is no news for a handler that sends mail.
    if (isErasure(record) || rewriteIn(record)?.action === 'keep')
      return (onErased !== undefined || previous) && this.#isIndexed(partition, record);
    return record.mark === undefined || changeIn(record) !== undefined;
  }

  /** Resolves with undefined if the handler has returned, or needs no call. Rejects if the log cannot be read. */
  async deliver(
    record: LogRecord,
    attempt: Attempt,
    id: string = idOf(attempt.partition, record),
  ): Promise<Failure | undefined> {
    const { partition } = attempt;
    if (isErasure(record)) return this.#deliverErasure(id, record, attempt);
    if (this.#isOfOtherTable(partition, record) || (await isErased(partition, record)))
      return undefined;
    if (!attempt.isPresent || !this.#isIndexed(partition, record))
      return this.#handle(id, record, record, attempt);
    let latest = await latestOf(partition, record);
    // The write that has removed the value, or brought a new one, has a call of its own.
    if (((latest?.value ?? null) === null) !== (record.value === null)) return undefined;
    for (let round = 1; round <= ROUNDS_MAX; round++) {
      const failure = await this.#handle(
        id,
        record,
        latest ?? record.with({ value: null }),
        attempt,
      );
      if (failure !== undefined || attempt.overtakenUntil < Infinity) return failure;
      // The call for a newer value may have ended before this one.
      await partition.sync();
      const shown = latest;
      latest = await latestOf(partition, record);
      if (latest?.offset === shown?.offset) return undefined;
    }
    return {
      error: new Error('the value keeps changing: retry later'),
      isFinal: false,
      shown: record,
    };
  }

  #isOfOtherTable({ hasRows }: FollowedPartition, { key, mark }: LogRecord): boolean {
    return hasRows && mark === undefined && tableOfKey(key) !== this.#table;
  }

  #isIndexed(partition: FollowedPartition, { room, offset }: LogRecord): boolean {
    return (
      offset >= partition.logStart && this.#services.logs.isInPartition(room, partition.client)
    );
  }

  async #deliverErasure(
    id: string,
    mark: LogRecord,
    attempt: Attempt,
  ): Promise<Failure | undefined> {
    const { onErased, previous, name } = this.handler;
    if (previous)
      await (await PreviousRows.of(this.#services, name, attempt.partition)).erase(mark);
    if (onErased === undefined) return undefined;
    // Such a mark takes only earlier versions of rows, and no user's records.
    if (mark.author === NOBODY && erasedBefore(mark) === 0) return undefined;
    const { room, timestampMs, offset } = mark;
    const { partition, overtakenUntil } = attempt;
    const erasure: HandledErasure =
      mark.mark === 'deleted'
        ? { type: 'room', id, room, timestampMs, author: null }
        : { type: 'author', id, room, timestampMs, author: mark.author! };
    const failure = await this.#call(mark, attempt, () => erasure, onErased);
    if (failure !== undefined) return failure;
    if (overtakenUntil === Infinity) await partition.sync();
    const end = Math.max(offset, Math.min(overtakenUntil, partition.nextOffset));
    for await (const survivor of survivorsOf(partition, mark, end)) {
      const failed = await this.deliver(survivor, { ...attempt, isPresent: true });
      // A value that does not fit its topic has never reached the handler.
      if (failed !== undefined && !failed.isFinal) return failed;
    }
    return undefined;
  }

  async #handle(
    id: string,
    record: LogRecord,
    shown: LogRecord,
    attempt: Attempt,
  ): Promise<Failure | undefined> {
    const { topic, handle } = this.handler;
    const tooNew = this.#failureIfTooNew(shown);
    if (tooNew !== undefined) return tooNew;
    const { partition } = attempt;
    const event = await eventOf(partition, record);
    const { room, key, author, timestampMs } = partition.hasRows || event ? shown : record;
    const common = {
      ...{ id, room, author, timestampMs },
      eventId: event?.id ?? id,
      owner: event ? event.author : author,
      key: (this.#table ? keyInTable(key!) : key) || null,
      offset: eventOffsetOf(shown),
      headers: headersForHandler(shown),
    };
    const decode = async (): Promise<HandledWrite<unknown>> => {
      const { value: bytes } = lifted(topic, shown);
      if (bytes === null) return { ...common, type: 'removed', value: null };
      const value = (await decodeOwnValue(topic.value, bytes)) as object;
      return { ...common, type: event ? 'edited' : 'written', value };
    };
    const unlessErased = async <T>(write: T): Promise<T | undefined> =>
      (await isErased(partition, shown)) ? undefined : write;
    if (!this.handler.previous) return this.#call(shown, attempt, decode, handle, unlessErased);

    // A value that does not fit its topic never reaches the handler, and so must not become a `previous`.
    const unfit = await decode().then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
    if (unfit) return this.#call(shown, attempt, () => Promise.reject(unfit.error), handle);
    const rows = await PreviousRows.of(this.#services, this.handler.name, partition);
    await attempt.whenAllowed?.();
    const { nextOffset } = partition;
    return rows.replace(shown, async (previous) => {
      const version = previous === null || previous === 'lost' ? undefined : previous;
      const prepare = async (): Promise<HandledChange<unknown>> => ({
        ...(await decode()),
        ...(await this.#decodePrevious(previous)),
      });
      const recheck = async (
        change: HandledChange<unknown>,
      ): Promise<typeof change | undefined> => {
        // `rows` has taken account of all earlier erasures.
        const { erasedAt, deletedAt } = await partition.ask(({ rooms }) => rooms.get(room));
        const hasNewErasure = Math.max(erasedAt, deletedAt) >= nextOffset;
        const isLost = version && hasNewErasure && (await isErased(partition, version));
        return unlessErased(isLost ? { ...change, ...LOST } : change);
      };
      const failure =
        (version && this.#failureIfTooNew(version)) ??
        (await this.#call(shown, attempt, prepare, handle, recheck));
      return failure && { ...failure, shown, previous: version };
    });
  }

  #failureIfTooNew(shown: LogRecord): Failure | undefined {
    const needsVersion = versionOf(shown);
    if (shown.value === null || needsVersion <= this.version) return undefined;
    const error = new Error(
      `the write needs a server with version ${needsVersion} of ${this.handler.topic.name}`,
    );
    return { error, isFinal: false, shown, needsVersion };
  }

  async #decodePrevious(version: Previous): Promise<PreviousFields> {
    if (version === null) return { previous: null, isPreviousLost: false };
    if (version === 'lost') return LOST;
    const { topic, name: handler } = this.handler;
    try {
      const previous = (await decodeOwnValue(topic.value, lifted(topic, version).value!)) as object;
      return { previous, isPreviousLost: false };
    } catch (error) {
      if (isOutage(error)) throw error;
      this.#services.warnings.warn('the previous value of a row does not fit its topic', {
        handler,
        room: version.room,
      });
      return LOST;
    }
  }

  /** An erasure can end while the call waits for its claim or a schema. So `recheck` may change the argument, or cancel the call. */
  async #call<T>(
    shown: LogRecord,
    attempt: Attempt,
    prepare: () => T | Promise<T>,
    callback: (argument: T, context: HandlerContext) => unknown,
    recheck?: (argument: T) => Promise<T | undefined>,
  ): Promise<Failure | undefined> {
    const { timeoutMs, previous } = this.handler;
    await attempt.whenAllowed?.();
    let argument: T | undefined;
    let failure: Failure | undefined;
    let rechecked: Promise<T | undefined> | undefined;
    let hasEnded = false;
    let isLate = false;
    const room = previous ? timelyRooms(this.#room, () => isLate) : this.#room;
    void (async () => {
      try {
        argument = await prepare();
        rechecked = recheck?.(argument);
        const given = rechecked ? await rechecked : argument;
        if (given !== undefined)
          await callback.call(this.handler, given, { attempt: attempt.number, room });
      } catch (error) {
        failure = { error, isFinal: argument === undefined && !isOutage(error), shown };
      }
      hasEnded = true;
      this.#changes.notify();
      if (isLate && previous && !isErasure(shown)) this.onLateEnd(attempt.partition, shown);
    })();
    if (await this.#changes.until(() => hasEnded, timeoutMs)) {
      // This rejects if the log could not be read, which is no failure of the handler.
      if (rechecked && (await rechecked) === undefined) return undefined;
      if (failure === undefined) this.outcomes.add('Returned');
      else this.outcomes.add(awaitedBy(failure.error) ? 'Deferred' : 'Error');
      return failure;
    }
    isLate = true;
    this.outcomes.add('Timeout');
    return {
      error: new Error(`the handler has not returned within ${timeoutMs} ms`),
      isFinal: false,
      shown,
    };
  }
}

/** The event that the record edits or removes. If the log has lost it, this has what the mark knows of it. */
async function eventOf(
  partition: FollowedPartition,
  record: LogRecord,
): Promise<{ readonly id: string; readonly author: string | null } | undefined> {
  const change = changeIn(record);
  if (change === undefined || change.type === 'erased') return undefined;
  const { offset, timestampMs } = change;
  const event = await recordOrTrace(partition, record.room, offset);
  if (event !== undefined) return { id: idOf(partition, event), author: event.author };
  const { topic, partition: number } = partition.client;
  const name = eventDigestIn(record) ?? `${offset}@${Math.floor(timestampMs)}`;
  return {
    id: `${topic}/${number}/${name}`,
    author: (change.type === 'edited' && ownerOf(record)) || null,
  };
}
