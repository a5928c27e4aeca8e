/** The base of the requests that read a topic in a room: waiting for the right, the page and the log, and ending. */
import { readCurrent } from '../log/current-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { retryPauseMs, type MaybePromise } from '../waiting.ts';
import { shownToPage } from './actor-records.ts';
import { kindOfTopic } from '../admission/actor-version.ts';
import type { Request, RoomAccess } from './recipient.ts';
import { failRequest } from './fail-request.ts';
import type { SavedRequest } from './saved-request.ts';

const RETRY_MS_MAX = 2000;
const OFFSETS_PER_READ = 500;
const FAILURES_BEFORE_WARNING = 5;

export type ReadFailure = 'Unavailable' | 'TooManyRequests' | 'InvalidRequest';

export interface ReadParts {
  readonly id: number;
  readonly membership: RoomAccess;
  readonly partition: FollowedPartition;
  readonly owner: ReadOwner;
}

export interface ReadOwner {
  onEnd(request: Request, parts: ReadParts): void;
}

/** Thrown into work that has ended or has begun anew. */
class Outdated extends Error {}

/** One attempt at a request's work. Each function rejects if the request has ended or begun anew meanwhile. */
export interface Attempt {
  /** Throws if that is so. */
  check(): void;
  /** Runs `work` when the page may get its result, and again after each failure. */
  step<T>(work: () => Promise<T>): Promise<T>;
  /** As `step`, for work that finds offsets to send. It waits while the user's slow pages hold too many. */
  lookUp<T>(work: () => Promise<T>): Promise<T>;
  /** Waits until `holds` after a change of the page, or for the timeout. */
  until(holds: () => boolean, timeoutMs?: number): Promise<void>;
  /** Calls `send` at a moment at which the page may read the room. */
  whenAllowed(send: () => void): Promise<void>;
  /** Sends the records at these offsets, as fast as the page reads them. */
  sendAll(offsets: readonly number[], isPartial?: true): Promise<void>;
}

export abstract class RoomRead implements Request {
  protected readonly parts: ReadParts;
  /** Set in the topic of durable actors, whose records a page does not get as they are. */
  protected readonly actorKind: ReturnType<typeof kindOfTopic>;
  /** That of its partition, when the request came. */
  protected readonly proofCount: number;
  #attempt = 0;
  /** Set while a step waits for its turn. */
  #leaveLine: ((error: Error) => void) | undefined;

  constructor(parts: ReadParts) {
    this.parts = parts;
    this.proofCount = parts.partition.proofCount;
    this.actorKind = kindOfTopic(parts.membership.page.services.app, parts.partition.client.topic);
  }

  end(): void {
    this.#outdate();
    this.parts.owner.onEnd(this, this.parts);
    this.parts.membership.page.changes.notify();
  }

  save(): SavedRequest | undefined {
    return undefined;
  }

  protected get place(): Pick<SavedRequest, 'id' | 'topic' | 'nextOffset'> {
    const { id, partition } = this.parts;
    return { id, topic: partition.client.topic, nextOffset: partition.nextOffset };
  }

  /** Undefined if the page gets the records as they are. */
  protected get showing(): MaybePromise<(record: LogRecord) => LogRecord> | undefined {
    const kind = this.actorKind;
    return kind && shownToPage(this.parts.membership.page, kind, this.parts.partition.client.topic);
  }

  /** Begins the work anew. An earlier attempt sends nothing more. */
  protected begin(work: (attempt: Attempt) => Promise<void>): void {
    const { id, membership, partition } = this.parts;
    const { page } = membership;
    const { changes, output, services, account } = page;
    const fence = services.others?.fence;
    this.#outdate();
    const number = this.#attempt;
    membership.rouse();
    output.expectMore();
    const isOutdated = (): boolean => number !== this.#attempt || changes.isClosed;
    const check = (): void => {
      if (isOutdated()) throw new Outdated();
    };
    const step = async <T>(run: () => Promise<T>, isLookUp = false): Promise<T> => {
      const mayRun = (): boolean => membership.maySend && (!isLookUp || account.mayLookUp);
      for (let failures = 0; ;) {
        if (isLookUp && !account.mayLookUp) await account.whenMayLookUp(isOutdated);
        await changes.until(() => isOutdated() || membership.maySend);
        check();
        try {
          if (fence && !fence.isOpen(partition)) await fence.pass(partition, isOutdated);
          check();
          const result = await account.readsOf(partition.hasRows).run(
            page,
            async () => {
              check();
              this.#leaveLine = undefined;
              // Without this the turn would be used for a result that has to wait in memory.
              return mayRun() ? { value: await run() } : undefined;
            },
            (leave) => (this.#leaveLine = leave),
          );
          check();
          if (result !== undefined) return result.value;
        } catch (error) {
          check();
          if (++failures >= FAILURES_BEFORE_WARNING)
            services.warnings.warn('pages wait for records that cannot be read', {
              topic: partition.client.topic,
              error,
            });
          await changes.until(isOutdated, retryPauseMs(services.random, failures, RETRY_MS_MAX));
        }
      }
    };
    const until: Attempt['until'] = async (holds, timeoutMs) => {
      await changes.until(() => isOutdated() || holds(), timeoutMs);
      check();
    };
    const whenAllowed = async (send: () => void): Promise<void> => {
      const isAllowed = (): boolean => isOutdated() || membership.state === 'granted';
      while (!isAllowed()) await changes.until(isAllowed);
      check();
      send();
    };
    const trySend = async (records: LogRecord[], isPartial?: true): Promise<boolean> => {
      const { showing } = this;
      const show = showing && (await showing);
      if (isOutdated() || membership.state !== 'granted') return false;
      output.expectMore();
      output.sendRecords(id, show ? records.map(show) : records, isPartial);
      return true;
    };
    const sendAll = async (offsets: readonly number[], isPartial?: true): Promise<void> => {
      account.addOffsets(offsets.length);
      try {
        for (let at = 0; at < offsets.length;)
          at += await step(async () => {
            const some = offsets.slice(at, at + OFFSETS_PER_READ);
            const { records, count } = await readCurrent(partition, membership.room, some);
            return (await trySend(records, isPartial)) ? count : 0;
          });
      } finally {
        // A negative zero would turn this field of all accounts into an object.
        account.addOffsets(0 - offsets.length);
      }
    };
    const lookUp: Attempt['lookUp'] = (run) => step(run, true);
    work({ check, step, lookUp, until, whenAllowed, sendAll }).catch((error: unknown) => {
      if (!isOutdated()) this.giveUp(error);
    });
  }

  /** The page will ask again. */
  giveUp(error: unknown): void {
    const { warnings } = this.parts.membership.page.services;
    warnings.warn('a request of a page has failed', { error });
    this.fail('Unavailable', 'the server cannot read the room now');
  }

  protected fail(errorName: ReadFailure, reason: string): void {
    const { id, membership, partition } = this.parts;
    const request = { id, room: membership.room, topic: partition.client.topic };
    failRequest(membership.page, request, errorName, reason);
    this.end();
  }

  #outdate(): void {
    this.#attempt++;
    this.#leaveLine?.(new Outdated());
    this.#leaveLine = undefined;
    this.parts.membership.page.account.notify();
  }
}
