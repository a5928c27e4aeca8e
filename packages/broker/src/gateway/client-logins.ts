/**
 * A gateway forwards the requests of clients to a Kafka cluster. If `odradek.gateway.forward.logins` is true, the
 * gateway logs in to the cluster with each client's own credentials, so that the cluster itself authorizes the client's
 * requests. Clients with the same credentials share their connections to the cluster.
 */
import type { Clock } from '@odradek/ports';
import { metadataRequest, metadataResponse } from '@odradek/protocol';
import { ClientLogin } from '../security/principal.ts';
import { LoginRefusedError, type Upstream } from './upstream.ts';
import type { UserParts } from './user-parts.ts';

/** Connects to the cluster with a login. */
export type ConnectAs = (login: ClientLogin) => Upstream;

export interface ClientLoginsOptions {
  readonly connectAs: ConnectAs;
  readonly createParts: (upstream: Upstream) => UserParts;
  readonly clock: Clock;
}

interface User {
  readonly parts: UserParts;
  usedMs: number;
  /** The cluster has refused the login since it last accepted it. */
  isRefused: boolean;
}

/** After this time without requests, the connections of a user are closed. */
const UNUSED_MS = 60_000;
const METADATA = { request: metadataRequest, response: metadataResponse, version: 12 };

export class ClientLogins {
  readonly #options: ClientLoginsOptions;
  /** By login. Tokens of the same user can differ in their rights, so the secret is part of the key. */
  readonly #users = new Map<string, User>();

  constructor(options: ClientLoginsOptions) {
    this.#options = options;
  }

  /**
   * Lets the cluster check a login. Rejects with the reason if the cluster refuses the login.
   *
   * Each check opens a new connection. An open one only proves that the login was valid earlier: since then the token
   * may have expired, or the password may have changed.
   */
  async check(login: ClientLogin): Promise<void> {
    const key = keyOf(login);
    const upstream = this.#connect(login);
    try {
      await upstream.ask('any', METADATA, { topics: [] }, { connectionName: 'login' });
    } catch (error) {
      upstream.close();
      throw error;
    }
    const known = this.#users.get(key);
    if (known === undefined) {
      this.#add(key, upstream);
      return;
    }
    upstream.close();
    known.isRefused = false;
    known.usedMs = this.#options.clock.monotonicMs();
  }

  /** Undefined if the cluster no longer accepts the login. */
  partsOf(login: ClientLogin): UserParts | undefined {
    const key = keyOf(login);
    const user = this.#users.get(key) ?? this.#add(key, this.#connect(login));
    if (user.isRefused) return undefined;
    user.usedMs = this.#options.clock.monotonicMs();
    return user.parts;
  }

  /** Closes the connections of users without requests. A fetch that still waits counts as one. */
  clean(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [key, user] of this.#users) {
      const { parts } = user;
      parts.reads.clean();
      if (parts.reads.isWatched) user.usedMs = nowMs;
      if (user.usedMs > nowMs - UNUSED_MS) continue;
      this.#users.delete(key);
      parts.close();
    }
  }

  close(): void {
    for (const { parts } of this.#users.values()) parts.close();
    this.#users.clear();
  }

  /**
   * The connections keep the present secret. When a client renews its token, the secret of its login changes, but
   * other clients that still have the old token must not act with the new one.
   */
  #connect({ mechanism, username, secret }: ClientLogin): Upstream {
    const login = new ClientLogin(mechanism, username, secret);
    const upstream = this.#options.connectAs(login);
    const noteRefusal = (error: unknown): never => {
      const user = error instanceof LoginRefusedError ? this.#users.get(keyOf(login)) : undefined;
      if (user !== undefined) user.isRefused = true;
      throw error;
    };
    return { ...upstream, ask: (...request) => upstream.ask(...request).catch(noteRefusal) };
  }

  #add(key: string, upstream: Upstream): User {
    const { createParts, clock } = this.#options;
    const user = { parts: createParts(upstream), usedMs: clock.monotonicMs(), isRefused: false };
    this.#users.set(key, user);
    return user;
  }
}

const keyOf = ({ mechanism, username, secret }: ClientLogin): string =>
  `${mechanism} ${username.length} ${username}${secret}`;
