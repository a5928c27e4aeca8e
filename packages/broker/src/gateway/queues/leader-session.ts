/**
 * A gateway is a proxy between clients and a cluster, and appears to its clients as the leader of all partitions. A
 * member of a share group therefore opens only one share session (KIP-932), with the gateway. On the member's behalf,
 * the gateway opens a session with each real leader. `LeaderSession` is one of these sessions.
 */
import {
  shareAcknowledgeRequest,
  shareAcknowledgeResponse,
  shareFetchRequest,
  shareFetchResponse,
  type NodeId,
  type ShareAcknowledgeResponse,
  type ShareFetchRequest,
  type ShareFetchResponse,
} from '@odradek/protocol';
import { epochAfter } from '../../fetch/fetch-session.ts';
import type { WaitingConnections } from '../connection-names.ts';
import type { Upstream } from '../upstream.ts';
import { PeerError } from '../../membership/peer-requests.ts';
import { byTopicId, partitionKey, type PartitionId } from '../../parts/share-groups/index.ts';

export type Topics = ShareFetchRequest['topics'];
export type FetchPlan = Pick<
  ShareFetchRequest,
  | 'batchSize'
  | 'maxBytes'
  | 'maxRecords'
  | 'maxWaitMs'
  | 'minBytes'
  | 'shareAcquireMode'
  | 'reportsStarts'
>;

export interface SessionParts {
  readonly upstream: Upstream;
  readonly waitingConnections: WaitingConnections;
}

export interface ShareMemberId {
  readonly groupId: string;
  readonly memberId: string;
}

interface PendingFetch {
  readonly settled: Promise<void>;
  answer?: ShareFetchResponse | PeerError;
}

/** The name of the connections of a member. */
export const connectionNameOf = ({ groupId, memberId }: ShareMemberId): string =>
  `queue-${JSON.stringify([groupId, memberId])}`;

/** Ends a session. The leader releases all records that the member has not finished. */
const FINAL = -1;

export class LeaderSession {
  readonly leader: NodeId;
  /** The last fetch, until its response is taken. */
  #pending: PendingFetch | undefined;
  readonly #parts: SessionParts;
  readonly #member: ShareMemberId;
  /**
   * The name of the session's connection. Apache Kafka ties a session to the connection that has opened it.
   * When this connection closes, Kafka releases the member's records, and forgets the state of a group without members.
   * So each session has a connection of its own.
   */
  readonly #connectionName: string;
  readonly #partitions = new Map<string, PartitionId>();
  #epoch = 0;

  constructor(parts: SessionParts, leader: NodeId, member: ShareMemberId) {
    this.#parts = parts;
    this.leader = leader;
    this.#member = member;
    this.#connectionName = connectionNameOf(member);
  }

  /** Resolves when there is a response that can be taken. Undefined if there was no fetch since the last one. */
  get answered(): Promise<void> | undefined {
    return this.#pending?.settled;
  }

  /** Returns the response to the last fetch once. Undefined while there is none. */
  take(): ShareFetchResponse | PeerError | undefined {
    const answer = this.#pending?.answer;
    if (answer !== undefined) this.#pending = undefined;
    return answer;
  }

  /**
   * Sends a fetch for these partitions. Does nothing if the response to the last fetch has not arrived, or was not
   * taken yet.
   */
  fetch(wanted: readonly PartitionId[], plan: FetchPlan, version: number): void {
    if (this.#pending !== undefined) return;
    const keys = new Set(wanted.map(partitionKey));
    const added = wanted.filter((it) => !this.#partitions.has(partitionKey(it)));
    const forgotten = [...this.#partitions].flatMap(([key, it]) => (keys.has(key) ? [] : [it]));
    for (const it of added) this.#partitions.set(partitionKey(it), it);
    for (const it of forgotten) this.#partitions.delete(partitionKey(it));
    const body = {
      ...this.#member,
      ...plan,
      shareSessionEpoch: this.#next(),
      topics: byTopicId(
        added.map((id) => ({
          id,
          answer: { partitionIndex: id.partition, acknowledgementBatches: [] },
        })),
      ),
      forgottenTopicsData: byTopicId(forgotten.map((id) => ({ id, answer: id.partition }))),
    };
    const api = { request: shareFetchRequest, response: shareFetchResponse, version };
    const options = { connectionName: this.#connectionName, holdMs: plan.maxWaitMs };
    const sent = this.#parts.upstream.ask(
      this.leader,
      api,
      body,
      options,
    ) as Promise<ShareFetchResponse>;
    const pending: PendingFetch = {
      settled: sent.then(
        (answer) => void (pending.answer = answer),
        (error: unknown) => void (pending.answer = asPeerError(error)),
      ),
    };
    this.#pending = pending;
  }

  /** Tells the leader which records the member has accepted, released or rejected. */
  async acknowledge(
    topics: Topics,
    { isRenewAck, version }: { readonly isRenewAck: boolean; readonly version: number },
  ): Promise<ShareAcknowledgeResponse> {
    return this.#acknowledge({ shareSessionEpoch: this.#next(), isRenewAck, topics }, version);
  }

  /** Releases the records that the member has not finished. */
  async close(version: number): Promise<void> {
    if (this.#epoch === 0) return;
    this.#epoch = 0;
    await this.#acknowledge({ shareSessionEpoch: FINAL, topics: [] }, version);
  }

  /** Whether the leader knows the session. */
  get isOpen(): boolean {
    return this.#epoch > 0;
  }

  #next(): number {
    const epoch = this.#epoch;
    this.#epoch = epochAfter(epoch);
    return epoch;
  }

  #acknowledge(body: object, version: number): Promise<ShareAcknowledgeResponse> {
    const api = { request: shareAcknowledgeRequest, response: shareAcknowledgeResponse, version };
    return this.#parts.waitingConnections.use((connectionName) =>
      this.#parts.upstream.ask(this.leader, api, { ...this.#member, ...body }, { connectionName }),
    ) as Promise<ShareAcknowledgeResponse>;
  }
}

const asPeerError = (error: unknown): PeerError =>
  error instanceof PeerError ? error : new PeerError(String(error), { cause: error });
