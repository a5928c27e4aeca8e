/**
 * Opens, renews and closes a client's session in the coordination tree, which is Odradek's counterpart of ZooKeeper's
 * tree of znodes. As in ZooKeeper, the client's locks and ephemeral nodes belong to the session and end with it. The
 * client opens the session when the first lock or ephemeral node needs it. Then the client renews the session until
 * `close` is called.
 */
import { notify, sharingStates } from '@odradek/ports';
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { createActor, fromPromise } from 'xstate';
import type { ActorRefFrom } from 'xstate';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed } from '../errors/errors.ts';
import { abortable, backoffMs, withRetries } from '../errors/retry.ts';
import {
  closeTreeSessionApi,
  openTreeSessionApi,
  renewTreeSessionApi,
} from './coordination-api.ts';
import { FailoverConnection } from './failover-connection.ts';
import { sessionMachine } from './session.machine.ts';
import type { Lease } from './session.machine.ts';
import { SessionLost } from './tree-errors.ts';
import { check } from './tree-wire.ts';

/** ZooKeeper's clients usually request at least this much. */
const SESSION_TIMEOUT_MS = 10_000;
/** The timeout of one attempt to open or close a session. A renewal has a third of the session's timeout. */
const ATTEMPT_MS = 5_000;
const RENEWAL_RETRY = { timeoutMs: 0, backoffMs: 50, backoffMaxMs: 500 };

export interface SessionOptions {
  /**
   * The session ends when the cluster has received no heartbeat for this time. The cluster limits it to between 500 ms
   * and 10 minutes.
   *
   * @defaultValue 10000
   */
  readonly sessionTimeoutMs?: number;
}

/**
 * The state of a session:
 *
 * - `none`: nothing has needed a session yet.
 * - `opening`, `refused`: a session is being opened, or could not be opened.
 * - `connected`: the session is open, and the client keeps it alive with heartbeats.
 * - `suspended`: the last heartbeat failed. The session may have ended, so do not rely on it.
 * - `lost`: the session has ended. Its locks are released, and its ephemeral nodes are deleted.
 * - `closing`, `closed`: `close` was called.
 */
export type SessionStatus =
  | 'none'
  | 'opening'
  | 'refused'
  | 'connected'
  | 'suspended'
  | 'lost'
  | 'closing'
  | 'closed';

export interface SessionSnapshot {
  readonly status: SessionStatus;
  readonly sessionId: number | undefined;
  readonly timeoutMs: number | undefined;
  /** Why the session is not connected. */
  readonly reason: string | undefined;
}

/** A session that was opened. */
export interface SessionHandle {
  readonly id: number;
  /** Whether the session is open, by this host's clock at the time of the call. */
  readonly isOpen: boolean;
  /**
   * Calls `ended` once, when the session ends. If it has ended already, `ended` is called in the next microtask.
   * Returns a function that removes the callback.
   */
  onEnd(ended: (error: SessionLost | ClientClosed) => void): () => void;
}

export class Session {
  readonly #cluster: Cluster;
  readonly #connection: FailoverConnection;
  readonly #requestedMs: number;
  readonly #actor: ActorRefFrom<typeof sessionMachine>;
  readonly #listeners = new Set<(snapshot: SessionSnapshot) => void>();
  #snapshot: SessionSnapshot;
  #openingError: unknown;
  #renewalFailures = 0;

  constructor(cluster: Cluster, { sessionTimeoutMs = SESSION_TIMEOUT_MS }: SessionOptions = {}) {
    this.#cluster = cluster;
    this.#connection = new FailoverConnection(cluster, 'tree-session');
    this.#requestedMs = sessionTimeoutMs;
    const { clock } = cluster.host;
    this.#actor = createActor(this.#machine(), { clock });
    this.#snapshot = this.#readActor();
    this.#actor.subscribe({ next: () => this.#changed(), complete: () => this.#changed() });
    this.#actor.start();
  }

  /** Returns the same object until something changes. */
  readonly getSnapshot = (): SessionSnapshot => this.#snapshot;

  readonly subscribe = (listener: (snapshot: SessionSnapshot) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /**
   * Returns the open session, or opens a new one. Rejects if no session can be opened. After a session was lost, the
   * next lock or ephemeral node opens a new session, which has a new `SessionHandle`.
   */
  open(signal?: AbortSignalLike): Promise<SessionHandle> {
    this.#send('session.wanted');
    const opened = new Promise<SessionHandle>((resolve, reject) => {
      const look = ({ status, reason }: SessionSnapshot): boolean => {
        if (status === 'connected' || status === 'suspended') resolve(this.#handle());
        else if (status === 'opening') return false;
        else if (status === 'closing' || status === 'closed')
          reject(new ClientClosed('the coordination was closed'));
        else reject(this.#openingError ?? new SessionLost(reason ?? 'no session could be opened'));
        return true;
      };
      if (look(this.#snapshot)) return;
      const unsubscribe = this.subscribe((snapshot) => {
        if (look(snapshot)) unsubscribe();
      });
    });
    return abortable(opened, signal);
  }

  /** Ends the session, if there is one. Its locks are released, and its ephemeral nodes are deleted. */
  async close(): Promise<void> {
    this.#send('close.requested');
    if (this.#snapshot.status !== 'closed')
      await new Promise<void>((resolve) => {
        const unsubscribe = this.subscribe(({ status }) => {
          if (status !== 'closed') return;
          unsubscribe();
          resolve();
        });
      });
    this.#connection.close();
  }

  #machine(): typeof sessionMachine {
    const { host } = this.#cluster;
    return sharingStates(sessionMachine).provide({
      delays: {
        leaseEnd: ({ context }) =>
          Math.max(0, (context.lease?.endsAtMs ?? 0) - host.clock.monotonicMs()),
        retryPause: () => backoffMs(host, RENEWAL_RETRY, this.#renewalFailures++),
      },
      actors: {
        openSession: fromPromise(() => this.#open()),
        renewSession: fromPromise(({ input }) => this.#renew(input!)),
        closeSession: fromPromise(({ input }) => this.#end(input)),
      },
    });
  }

  async #open(): Promise<Lease> {
    const { host, retry } = this.#cluster;
    try {
      return await withRetries(host, retry, async () => {
        const broker = await this.#connection.connect(ATTEMPT_MS);
        const sentAtMs = host.clock.monotonicMs();
        const body = { timeoutMs: this.#requestedMs };
        const answer = await this.#connection.request(broker, openTreeSessionApi, body, ATTEMPT_MS);
        check(this.#connection, broker, 'OpenTreeSession', answer);
        const { sessionId, timeoutMs } = answer;
        return { sessionId, timeoutMs, endsAtMs: sentAtMs + timeoutMs };
      });
    } catch (error) {
      this.#openingError = error;
      throw error;
    }
  }

  /** The lease begins when the request is sent, not when it is answered. */
  async #renew({ sessionId, timeoutMs }: Lease): Promise<Lease> {
    const attemptMs = timeoutMs / 3;
    const broker = await this.#connection.connect(attemptMs);
    const sentAtMs = this.#cluster.host.clock.monotonicMs();
    const answer = await this.#connection.request(
      broker,
      renewTreeSessionApi,
      { sessionId },
      attemptMs,
    );
    if (answer.errorCode === ErrorCode.UNKNOWN_MEMBER_ID)
      throw new SessionLost(`session ${sessionId} has ended`);
    check(this.#connection, broker, 'RenewTreeSession', answer);
    this.#renewalFailures = 0;
    return { sessionId, timeoutMs, endsAtMs: sentAtMs + timeoutMs };
  }

  async #end(lease: Lease | undefined): Promise<void> {
    if (lease === undefined) return;
    const { host } = this.#cluster;
    const leftMs = lease.endsAtMs - host.clock.monotonicMs();
    const { sessionId } = lease;
    await withRetries(host, { ...this.#cluster.retry, timeoutMs: leftMs }, async () => {
      const attemptMs = Math.max(
        1,
        Math.min(ATTEMPT_MS, lease.endsAtMs - host.clock.monotonicMs()),
      );
      const broker = await this.#connection.connect(attemptMs);
      const answer = await this.#connection.request(
        broker,
        closeTreeSessionApi,
        { sessionId },
        attemptMs,
      );
      if (answer.errorCode !== ErrorCode.UNKNOWN_MEMBER_ID)
        check(this.#connection, broker, 'CloseTreeSession', answer);
    }).catch((error: unknown) => {
      // The session ends by its timeout.
      if (!(error instanceof Error)) throw error;
    });
  }

  #send(type: 'session.wanted' | 'close.requested'): void {
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send({ type });
  }

  #changed(): void {
    const next = this.#readActor();
    const { status, sessionId, reason } = this.#snapshot;
    if (next.status === status && next.sessionId === sessionId && next.reason === reason) return;
    this.#snapshot = next;
    notify(this.#listeners, this.#cluster.report, next);
  }

  #readActor(): SessionSnapshot {
    const { value, context } = this.#actor.getSnapshot();
    return {
      status: statusOf(value, context.reason),
      sessionId: context.lease?.sessionId,
      timeoutMs: context.lease?.timeoutMs,
      reason: context.reason,
    };
  }

  #handle(): SessionHandle {
    const { clock } = this.#cluster.host;
    const { sessionId: id = -1 } = this.#snapshot;
    const isOpen = (): boolean => {
      const { lease } = this.#actor.getSnapshot().context;
      return endOf(id, this.#snapshot) === undefined && clock.monotonicMs() < lease!.endsAtMs;
    };
    return {
      id,
      get isOpen() {
        return isOpen();
      },
      onEnd: (ended) => {
        let isReported = false;
        const look = (): void => {
          const error = endOf(id, this.#snapshot);
          if (error === undefined || isReported) return;
          forget();
          ended(error);
        };
        const unsubscribe = this.subscribe(look);
        const forget = (): void => {
          isReported = true;
          unsubscribe();
        };
        // Not called synchronously, because the caller may not be ready yet.
        void Promise.resolve().then(look);
        return forget;
      },
    };
  }
}

/** Returns why the session with this id is no longer open. */
function endOf(
  id: number,
  { status, sessionId, reason }: SessionSnapshot,
): SessionLost | ClientClosed | undefined {
  if (status === 'closed' || status === 'closing')
    return new ClientClosed('the coordination was closed');
  if (sessionId === id && (status === 'connected' || status === 'suspended')) return undefined;
  return new SessionLost(reason ?? `session ${id} has ended`);
}

function statusOf(value: unknown, reason: string | undefined): SessionStatus {
  if (typeof value === 'string') return value as SessionStatus;
  return reason === undefined ? 'connected' : 'suspended';
}
