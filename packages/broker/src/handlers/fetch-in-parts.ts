/**
 * If the client allows it, the broker streams the answer to one Fetch request as several responses, called parts. This
 * file decides whether a request is answered in this way, and connects the Fetch handler to the code that streams the
 * parts (fetch/answer-in-parts.ts).
 */
import { joinedCopy } from '@odradek/ports/joined';
import {
  encodeResponse,
  fetchResponse,
  offset,
  type Body,
  type fetchRequest,
} from '@odradek/protocol';
import { answerInParts, type Followed } from '../fetch/answer-in-parts.ts';
import { EPOCH_INITIAL, type SessionPartition } from '../fetch/fetch-session.ts';
import type { SessionContext } from '../fetch/fetch-sessions.ts';
import type { Follower } from '../fetch/followed-partition.ts';
import type { SharedAnswer } from '../fetch/followed-partitions.ts';
import { gather, type GatheredRead, type GatherHost, type GatherRequest } from '../fetch/gather.ts';
import type { FetchTarget } from '../fetch/fetch-target.ts';
import { IDLE_PART_MS } from '../fetch/idle-parts.ts';
import { ANSWER_PARTS_MS_MAX } from '../limits.ts';
import type { FetchServices } from '../services.ts';
import { responseWith, type FetchResponse } from './fetch-response.ts';
import type { PartSender, RequestContext } from './handler.ts';

export interface FetchInParts {
  readonly broker: FetchServices;
  readonly context: RequestContext;
  readonly asked: Body<typeof fetchRequest>;
  readonly request: GatherRequest;
  readonly host: GatherHost;
  readonly session: SessionContext;
  readonly partitions: readonly SessionPartition[] | undefined;
  respond(reads: readonly GatheredRead[], targets: readonly FetchTarget[]): FetchResponse;
}

/** Whether the client allows parts, and the broker has room for another request that waits. */
export const allowsParts = (
  broker: FetchServices,
  { answerPartsMs, minBytes }: Body<typeof fetchRequest>,
  { sender }: RequestContext,
): boolean => answerPartsMs > 0 && minBytes <= 1 && sender !== undefined && broker.budget.mayWait;

/** Returns undefined if the request needs a single response. */
export const fetchInParts = (options: FetchInParts): Promise<FetchResponse> | undefined => {
  const { broker, context, asked, request, session, respond } = options;
  if (!allowsParts(broker, asked, context) || request.targets.length === 0) return undefined;
  // The first request of a session starts the session, so it needs a response of its own.
  if (session.kind === 'full') return undefined;
  const sender = context.sender!;
  // A quota delays the next request. So the client must need one to get more records.
  const hasQuota = context.quota !== undefined;
  const host: GatherHost = { ...options.host, onClosed: (end) => sender.onInterrupted(end) };
  return answerInParts({
    request,
    forMs: Math.min(asked.answerPartsMs, ANSWER_PARTS_MS_MAX),
    beginsAtOnce: asked.answerPartsMs > IDLE_PART_MS || asked.sessionEpoch === EPOCH_INITIAL,
    endsWithRecords: hasQuota,
    clock: broker.clock,
    isInterrupted: () => sender.isInterrupted,
    read: (part) => gather(part, host),
    follow: (part, leftMs) =>
      hasQuota ? undefined : follow({ ...options, host }, sender, part, leftMs),
    respond,
    sendPart: (response) =>
      sender.send(
        encodeResponse(fetchResponse, context.apiVersion, sender.correlationId, {
          ...response,
          isPart: true,
        }),
      ),
  });
};

/** Consumers of a single partition share the encoded records. */
const follow = (
  { broker, context, host, session, partitions }: FetchInParts,
  sender: PartSender,
  request: GatherRequest,
  forMs: number,
): Promise<Followed> | undefined => {
  const [target, second] = request.targets;
  if (target === undefined || second !== undefined) return undefined;
  const partition = host.replicaOf(target);
  if (typeof partition === 'number') return undefined;
  const { apiVersion } = context;
  const { isolation, mayReadFollower = false } = request;
  const format = `${apiVersion} ${isolation} ${mayReadFollower} ${target.currentLeaderEpoch}`;
  const followed = broker.followed.find(partition, format, {
    read: (fetchOffset) =>
      partition.read({
        fetchOffset: offset(fetchOffset),
        currentLeaderEpoch: target.currentLeaderEpoch,
        lastFetchedEpoch: -1,
        maxBytes: SHARED_BYTES_MAX,
        atLeastOneBatch: true,
        isolation,
        mayReadFollower,
      }),
    encode: (read) =>
      encodeShared(apiVersion, responseWith(broker, target, read, apiVersion), read),
  });
  let resolve: (followed: Followed) => void;
  let isOver = false;
  const end = (): void => {
    isOver = true;
    followed.leave(follower);
  };
  const bytes = Math.min(request.maxBytes, target.maxBytes);
  const follower: Follower<SharedAnswer> = {
    fetchOffset: target.fetchOffset,
    leftBytes: bytes,
    send(answer) {
      if (context.session?.hasEnded === true) return false;
      if (typeof host.replicaOf(target) === 'number') return false;
      // A nearer replica may have caught up since the request.
      if (
        host.nearerReplica?.({ ...target, fetchOffset: follower.fetchOffset }, partition) !==
        undefined
      )
        return false;
      let sessionId = 0;
      if (session.kind === 'incremental') {
        // Another request of the session has arrived, so the client does not expect this response any more.
        if (session.session.nextEpoch !== session.nextEpoch) return false;
        sessionId = session.session.id;
        session.session.noteRead(partitions![0]!, answer.read);
      }
      const head = headOf(sender.correlationId, sessionId, answer.bytes.length);
      return sender.send([head, answer.bytes]);
    },
    onLeft() {
      broker.clock.clearTimeout(timer);
      removeCloseListener();
      const { fetchOffset, leftBytes } = follower;
      const used = bytes - leftBytes;
      const rest = { ...target, fetchOffset, maxBytes: target.maxBytes - used };
      resolve({
        request: { ...request, targets: [rest], maxBytes: request.maxBytes - used },
        isOver,
      });
    },
  };
  if (!followed.join(follower)) return undefined;
  const timer = broker.clock.setTimeout(end, forMs);
  const removeCloseListener = sender.onInterrupted(end);
  return new Promise((it) => (resolve = it));
};

/** Consumers get at most this many bytes of records at once. */
const SHARED_BYTES_MAX = 256 * 1024;
/** The fields before the topics: size, correlation id, tagged fields, throttle time, error code, session id. */
const HEAD_BYTES = 4 + 4 + 1 + 4 + 2 + 4;

const encodeShared = (
  apiVersion: number,
  response: FetchResponse,
  read: GatheredRead,
): SharedAnswer => {
  const encoded = encodeResponse(fetchResponse, apiVersion, 0, { ...response, isPart: true });
  // One chunk for all consumers: each further chunk would cost time for each of them.
  return { read, bytes: joinedCopy(encoded).subarray(HEAD_BYTES) };
};

const headOf = (correlationId: number, sessionId: number, restBytes: number): Uint8Array => {
  const head = new Uint8Array(HEAD_BYTES);
  const view = new DataView(head.buffer);
  view.setInt32(0, HEAD_BYTES - 4 + restBytes);
  view.setInt32(4, correlationId);
  view.setInt32(HEAD_BYTES - 4, sessionId);
  return head;
};
