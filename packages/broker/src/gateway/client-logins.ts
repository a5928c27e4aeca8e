/**
 * A gateway forwards the requests of clients to a Kafka cluster. If `odradek.gateway.forward.logins` is true, the
 * gateway logs in to the cluster with each client's own credentials, so that the cluster itself authorizes the client's
 * requests. Clients with the same credentials share their connections to the cluster.
 */
import type { Clock } from '@odradek/ports';
import { metadataRequest, metadataResponse } from '@odradek/protocol';
import type { ClientLogin } from '../security/principal.ts';
import type { Upstream } from './upstream.ts';
import type { UserParts } from './user-parts.ts';

/** Connects to the cluster with a login. Each new connection uses the current secret of the login. */
export type ConnectAs = (login: ClientLogin) => Upstream;

export interface ClientLoginsOptions {
  readonly connectAs: ConnectAs;
  readonly createParts: (upstream: Upstream) => UserParts;
  readonly clock: Clock;
}

interface User {
  readonly login: ClientLogin;
  readonly parts: UserParts;
  usedMs: number;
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

  /** Lets the cluster check a login. Rejects with the reason if the cluster refuses the login. */
  async check(login: ClientLogin): Promise<void> {
    if (this.#users.has(keyOf(login))) {
      this.partsOf(login);
      return;
    }
    const upstream = this.#options.connectAs(login);
    try {
      await upstream.ask('any', METADATA, { topics: [] }, { connectionName: 'login' });
    } catch (error) {
      upstream.close();
      throw error;
    }
    this.#add(login, upstream);
  }

  partsOf(login: ClientLogin): UserParts {
    const user = this.#users.get(keyOf(login)) ?? this.#add(login, this.#options.connectAs(login));
    user.usedMs = this.#options.clock.monotonicMs();
    return user.parts;
  }

  /** Closes the connections of users without requests. */
  clean(): void {
    const sinceMs = this.#options.clock.monotonicMs() - UNUSED_MS;
    for (const [key, { parts, usedMs }] of this.#users) {
      parts.reads.clean();
      if (usedMs > sinceMs) continue;
      this.#users.delete(key);
      parts.close();
    }
  }

  close(): void {
    for (const { parts } of this.#users.values()) parts.close();
    this.#users.clear();
  }

  #add(login: ClientLogin, upstream: Upstream): User {
    const user = {
      login,
      parts: this.#options.createParts(upstream),
      usedMs: this.#options.clock.monotonicMs(),
    };
    this.#users.set(keyOf(login), user);
    return user;
  }
}

const keyOf = ({ mechanism, username, secret }: ClientLogin): string =>
  `${mechanism}\n${username}\n${secret}`;
