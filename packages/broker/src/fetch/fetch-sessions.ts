/**
 * The broker's cache of incremental fetch sessions. It limits both the number of sessions
 * (`max.incremental.fetch.session.cache.slots`) and the total number of partitions in them.
 */
import type { Clock, Random } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { FETCH_SESSIONS_PARTITIONS_MAX, FETCH_SESSION_PARTITIONS_MAX } from '../limits.ts';
import {
  EPOCH_FINAL,
  EPOCH_INITIAL,
  FetchSession,
  epochAfter,
  type FetchTarget,
} from './fetch-session.ts';

/**
 * A session may be replaced when it was unused for this time or is older than this time. Kafka's
 * MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS has the same value.
 */
const SESSION_EVICTION_MS = 120_000;

export interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly usesTopicIds: boolean;
  readonly targets: readonly FetchTarget[];
  /** Partition keys, see `targetKey`. */
  readonly forgotten: readonly string[];
}

export type SessionContext =
  /** Every request and response contains all partitions. */
  | { readonly kind: 'sessionless' }
  /** The response contains all partitions, and a session may start with it. */
  | { readonly kind: 'full' }
  | {
      readonly kind: 'incremental';
      readonly session: FetchSession;
      /** The epoch that the session expects next, unless another request arrives first. */
      readonly nextEpoch: number;
    }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode };

export class FetchSessions {
  /** Ordered by last use: the session that was unused for the longest time comes first. */
  readonly #sessions = new Map<number, FetchSession>();
  readonly #slots: number;
  readonly #clock: Clock;
  readonly #random: Random;
  #partitionCount = 0;
  /** No session can be replaced by one of this size until this time. Clients without a session ask with every fetch. */
  #noVictim = { size: 0, untilMs: 0 };
  evictions = 0;

  constructor(slots: number, clock: Clock, random: Random) {
    this.#slots = slots;
    this.#clock = clock;
    this.#random = random;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get partitionCount(): number {
    return this.#partitionCount;
  }

  /** Determines the kind of the request and applies its changes to the session. */
  resolve(request: SessionRequest): SessionContext {
    const { sessionId, sessionEpoch, usesTopicIds, targets, forgotten } = request;
    const session = this.#sessions.get(sessionId);
    if (sessionEpoch === EPOCH_INITIAL || sessionEpoch === EPOCH_FINAL) {
      if (session !== undefined) this.#remove(session);
      return { kind: sessionEpoch === EPOCH_FINAL ? 'sessionless' : 'full' };
    }
    if (session === undefined) return refused(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    if (session.nextEpoch !== sessionEpoch) return refused(ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    if (session.usesTopicIds !== usesTopicIds)
      return refused(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
    this.#partitionCount -= session.size;
    session.update(targets, forgotten);
    if (forgotten.length > 0) this.#noVictim.size = 0;
    this.#partitionCount += session.size;
    if (session.size === 0) {
      this.#remove(session);
      return { kind: 'sessionless' };
    }
    if (!this.#takes(0) || session.size > FETCH_SESSION_PARTITIONS_MAX) {
      // The client continues with full requests.
      this.#remove(session);
      return refused(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    }
    session.nextEpoch = epochAfter(sessionEpoch);
    session.lastUsedMs = this.#clock.monotonicMs();
    this.#sessions.delete(sessionId);
    this.#sessions.set(sessionId, session);
    return { kind: 'incremental', session, nextEpoch: session.nextEpoch };
  }

  /** Starts a session with the partitions of a full response; undefined when the cache has no room for it. */
  begin(targets: readonly FetchTarget[], usesTopicIds: boolean): FetchSession | undefined {
    const now = this.#clock.monotonicMs();
    if (!this.hasRoomFor(targets.length)) return undefined;
    if (this.#sessions.size >= this.#slots) {
      this.#remove(this.#victimFor(targets.length)!);
      this.evictions += 1;
    }
    let id = 0;
    while (id === 0 || this.#sessions.has(id)) id = this.#random.uint32() & 0x7fffffff;
    const session = new FetchSession(id, usesTopicIds, now);
    session.update(targets, []);
    this.#sessions.set(id, session);
    this.#partitionCount += session.size;
    return session;
  }

  /** Whether a session with this number of partitions could begin now. */
  hasRoomFor(size: number): boolean {
    return (
      size <= FETCH_SESSION_PARTITIONS_MAX &&
      this.#takes(size) &&
      (this.#sessions.size < this.#slots || this.#victimFor(size) !== undefined)
    );
  }

  #takes(partitions: number): boolean {
    return this.#partitionCount + partitions <= FETCH_SESSIONS_PARTITIONS_MAX;
  }

  /**
   * Finds a session that was unused for two minutes. If there is none, finds a session that has fewer than `size`
   * partitions and is older than two minutes, because sessions with many partitions save more traffic. If no session
   * can be removed, the client has to fetch without a session.
   */
  #victimFor(size: number): FetchSession | undefined {
    const now = this.#clock.monotonicMs();
    const oldest = this.#sessions.values().next().value;
    if (oldest === undefined || now - oldest.lastUsedMs > SESSION_EVICTION_MS) return oldest;
    if (size <= this.#noVictim.size && now <= this.#noVictim.untilMs) return undefined;
    let victim: FetchSession | undefined;
    let untilMs = now + SESSION_EVICTION_MS;
    for (const session of this.#sessions.values()) {
      if (session.size >= (victim?.size ?? size)) continue;
      if (now - session.createdMs > SESSION_EVICTION_MS) victim = session;
      else untilMs = Math.min(untilMs, session.createdMs + SESSION_EVICTION_MS);
    }
    if (victim === undefined) this.#noVictim = { size, untilMs };
    return victim;
  }

  #remove(session: FetchSession): void {
    session.close();
    if (this.#sessions.delete(session.id)) this.#partitionCount -= session.size;
  }
}

const refused = (errorCode: ErrorCode): SessionContext => ({ kind: 'refused', errorCode });
