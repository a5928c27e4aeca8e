/**
 * Defines the messages between a broker's ZooKeeper server and the leader of the metadata quorum. Each operation that
 * the server forwards to the leader, such as the renewal of a session, is a "call". One request carries a batch of
 * calls, which the leader executes in order.
 */
import { fields, message, type Body } from '@odradek/protocol';

export const CallKind = {
  /** Opens a session, or moves it to the calling connection. `bytes` is the session's password. */
  connect: 0,
  /** Executes a client's request. `bytes` is the request, beginning with its operation code. */
  request: 1,
  /** Starts the timeout of the session again. */
  renew: 2,
  /** Enters a server into /zookeeper/config. `bytes` is its line. */
  register: 3,
} as const;

/** The leader has not executed the call, or does not know whether it has. The server closes the client's connection. */
export const REJECTED = 1;

export const leaderRequest = /*@__PURE__*/ message(
  { name: 'ZooKeeperLeaderRequest', versions: [0, 0], flexible: 0 },
  () => ({
    calls: fields.array({
      kind: fields.int8(),
      /** In `connect`, 0 asks for a new session. */
      sessionId: fields.int64(),
      /** A random number of the connection. Only the connection that has connected last may use the session. */
      connectionId: fields.int64(),
      /** Numbers the requests of a connection. After a lost request, the leader must not execute the later ones. */
      sequence: fields.int64(),
      timeoutMs: fields.int32(),
      caller: fields.struct({
        user: fields.string(),
        host: fields.string(),
        identities: fields.array({ scheme: fields.string(), id: fields.string() }),
      }),
      bytes: fields.bytes(),
    }),
  }),
);

export const leaderResponse = /*@__PURE__*/ message(
  { name: 'ZooKeeperLeaderResponse', versions: [0, 0], flexible: 0 },
  () => ({
    /** The server passes the answers on when its own tree has reached this offset. */
    nextOffset: fields.int64(),
    answers: fields.array({
      /** One of ZooKeeper's error codes, or REJECTED. */
      code: fields.int32(),
      /** Only for `connect`. */
      sessionId: fields.int64(),
      /** The body of the response to a client's request. */
      bytes: fields.bytes(),
    }),
  }),
);

export type Call = Body<typeof leaderRequest>['calls'][number];
export type LeaderResponse = Body<typeof leaderResponse>;
export type Answer = LeaderResponse['answers'][number];

export const NO_BYTES = /*@__PURE__*/ new Uint8Array(0);
const NO_CALLER: Call['caller'] = { user: '', host: '', identities: [] };

export const callOf = (kind: number, given: Partial<Call>): Call => ({
  kind,
  sessionId: given.sessionId ?? 0,
  connectionId: given.connectionId ?? 0,
  sequence: given.sequence ?? 0,
  timeoutMs: given.timeoutMs ?? 0,
  caller: given.caller ?? NO_CALLER,
  bytes: given.bytes ?? NO_BYTES,
});

export const answerOf = (code: number, bytes: Uint8Array = NO_BYTES): Answer => ({
  code,
  sessionId: 0,
  bytes,
});
