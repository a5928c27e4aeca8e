/** Handles the first message from a ZooKeeper client. This message opens a session or continues an existing session. */
import type { Session, SessionId } from '@odradek/quorum';
import { callOf, CallKind, NO_BYTES, type Answer } from '../leader/calls.ts';
import { Code, PASSWORD_BYTES } from '../wire/codes.ts';
import { juteReader, type JuteWriter } from '../wire/jute.ts';
import type { ServerParts } from './server-parts.ts';

export type Handshake =
  | { readonly status: 'connected'; readonly session: Session }
  | { readonly status: 'expired' }
  /** The client gets no response, and tries the next server. */
  | { readonly status: 'failed'; readonly reason: string };

/** Throws MalformedFrame. */
export function connectSession(
  frame: Uint8Array,
  connectionId: number,
  parts: ServerParts,
  onResult: (result: Handshake) => void,
): void {
  const { settings, random, writeLink } = parts;
  const reader = juteReader(frame);
  // The protocol version is always 0.
  reader.int32();
  const seenZxid = reader.int64();
  const timeoutMs = Math.min(
    Math.max(reader.int32(), settings.sessionTimeoutMsMin),
    settings.sessionTimeoutMsMax,
  );
  const sessionId = reader.int64();
  const password = reader.nullableBytes() ?? NO_BYTES;
  // ZooKeeper's own session ids are larger than any id of this cluster.
  if (!Number.isSafeInteger(sessionId)) return onResult({ status: 'expired' });
  const bytes = sessionId === 0 ? random.bytes(PASSWORD_BYTES) : password.slice();
  writeLink.call(
    callOf(CallKind.connect, { sessionId, connectionId, timeoutMs, bytes }),
    (answer) => onResult(resultOf(answer, seenZxid, parts)),
  );
}

function resultOf(
  answer: Answer | undefined,
  seenZxid: number,
  { quorum, logger }: ServerParts,
): Handshake {
  if (answer?.code === Code.sessionExpired) return { status: 'expired' };
  if (answer?.code !== Code.ok)
    return {
      status: 'failed',
      reason: 'the leader of the metadata quorum has not confirmed the session',
    };
  // This server is up to date now. So a client that has seen more comes from another cluster.
  if (seenZxid >= quorum.appliedOffset) {
    const reason = `the client has seen the zxid 0x${seenZxid.toString(16)} of another cluster: restart the client`;
    logger.warn(`connection refused: ${reason}`);
    return { status: 'failed', reason };
  }
  const session = quorum.tree.session(answer.sessionId as SessionId);
  return session === undefined ? { status: 'expired' } : { status: 'connected', session };
}

/** Without a session, the response tells the client that its session has expired. */
export function writeConnectResponse(writer: JuteWriter, session: Session | undefined): void {
  const start = writer.beginFrame();
  writer.int(0);
  writer.int(session?.timeoutMs ?? 0);
  writer.long(session?.id ?? 0);
  writer.buffer(session?.password ?? new Uint8Array(PASSWORD_BYTES));
  // The server is never in read-only mode.
  writer.boolean(false);
  writer.endFrame(start);
}
