/** A client of its own: one front and one session, with a storage in memory. */
import {
  AuthenticationFailed,
  ClientClosed,
  NoBrokerReachable,
  OutcomeUnknown,
} from '@odradek/client/client-errors';
import type { AbortSignalLike } from '@odradek/ports';
import { withoutQuery } from '@odradek/ports/errors';
import type { DebugLog, RoomClient } from './api.ts';
import { RoomFront } from './front/front.ts';
import type { FrontOptions } from './front/front.ts';
import { Waiting } from './front/waiting.ts';
import type { LinkEnd, ToFront } from './link.ts';
import { observerOf } from './observer.ts';
import { RoomSession } from './session/session.ts';
import type { SessionOptions } from './session/session.ts';
import { MemoryStorage } from './storage/memory-storage.ts';
import { Timer } from './timer.ts';

export interface RoomConnectOptions
  extends
    Pick<SessionOptions, 'clock' | 'random' | 'dial' | 'fallBack' | 'credentials'>,
    Omit<FrontOptions, 'storage'> {
  /** Names the server in errors. */
  readonly address: string;
  /** Gives up connecting, and later closes the client. */
  readonly signal?: AbortSignalLike | undefined;
  readonly debug?: DebugLog | undefined;
  readonly closeTimeoutMs?: number | undefined;
  /** Calls `wake` whenever the network may be back, until the function that it returns is called. */
  readonly watchNetwork?: (wake: () => void) => () => void;
}

const COPY_BYTES = 8 * 2 ** 20;

/** Links a front to a session in the same program. Returns a function that ends the link. */
export function linkDirectly(front: RoomFront, session: RoomSession): () => void {
  const sessionEnd = session.attach((messages) => frontEnd.receive(messages));
  const frontEnd: LinkEnd<ToFront> = front.attach((messages) => sessionEnd.receive(messages));
  return () => {
    frontEnd.detach();
    sessionEnd.detach();
  };
}

/** Resolves when the server has welcomed the user, and rejects if the first attempt fails. */
export async function connectToRooms(options: RoomConnectOptions): Promise<RoomClient> {
  const { clock, signal, onError, closeTimeoutMs = 30_000 } = options;
  if (!(closeTimeoutMs >= 0)) throw new RangeError('`closeTimeoutMs` must be 0 or more');
  if (signal?.aborted) throw new ClientClosed('given up by the caller', { cause: signal.reason });
  const storage = new MemoryStorage();
  const front = new RoomFront({ ...options, storage });
  const observe = observerOf(options.debug, front);
  const session = await RoomSession.open({ ...options, storage, observe, copyBytes: COPY_BYTES });
  const end = (): Promise<unknown> => Promise.all([front.close(), session.close()]);
  linkDirectly(front, session);
  await welcomed(front, options).catch(async (error: unknown) => {
    await end();
    throw error;
  });
  const unwatch = options.watchNetwork?.(() => session.wake());
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => (closing ??= finish());
  const finish = async (): Promise<void> => {
    const timer = new Timer(clock);
    signal?.removeEventListener('abort', close);
    await new Promise<void>((resolve) => {
      timer.set(front.getSnapshot().stalled === undefined ? closeTimeoutMs : 0, resolve);
      (front.files.part ?? front).flush().then(resolve, () => resolve());
    });
    timer.clear();
    unwatch?.();
    await end();
    const { pending } = await front.outbox.unsent();
    if (pending > 0)
      onError(new OutcomeUnknown(`the client has closed, and ${pending} writes may not be sent`));
    const unsent = front.files.part?.unsent();
    const files = unsent && unsent.pending + unsent.refused;
    if (files)
      onError(new OutcomeUnknown(`the client has closed, and ${files} files may not be uploaded`));
  };
  signal?.addEventListener('abort', close);
  return {
    get user() {
      return front.getSnapshot().user!;
    },
    getSnapshot: front.getSnapshot,
    subscribe: front.subscribe,
    room: (name) => front.room(name),
    onRefused: (listener) => front.onRefused(listener),
    flush: (waiting) => front.flush(waiting),
    resume: () => front.resume(),
    close,
    // Bundlers translate `await using` to the second symbol for browsers that lack the first.
    [Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose')]: close,
  } as Omit<RoomClient, typeof Symbol.asyncDispose> as RoomClient;
}

async function welcomed(front: RoomFront, { address, signal }: RoomConnectOptions): Promise<void> {
  const waiting = new Waiting();
  const unsubscribe = front.subscribe(() => waiting.check());
  const isOnline = (): true | undefined => {
    const { connection, unauthenticated, stalled, lastError } = front.getSnapshot();
    if (unauthenticated !== undefined)
      throw new AuthenticationFailed(`${withoutQuery(address)}: ${unauthenticated}`);
    if (connection !== 'offline') return connection === 'online' || undefined;
    throw new NoBrokerReachable(
      `the room server at ${withoutQuery(address)} cannot be used: ${lastError}`,
      {
        retriable: stalled === undefined,
      },
    );
  };
  await waiting.until(isOnline, { signal }).finally(unsubscribe);
}
