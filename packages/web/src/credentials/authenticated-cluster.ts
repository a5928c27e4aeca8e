/**
 * A subclass of the client's `Cluster` that authenticates with OAuth tokens, which the application supplies through the
 * `credentials` option. A web page loads this module only if it uses that option or mirrors topics (start-mirror.ts).
 */
import { AuthenticationFailed, Cluster } from '@odradek/client';
import type { ClientHost, ClusterOptions } from '@odradek/client';
import { TokenSource } from './token-source.ts';
import type { Credentials } from './token-source.ts';

export interface AuthenticatedOptions extends Omit<ClusterOptions, 'sasl'> {
  readonly credentials: Credentials;
}

/**
 * A broker that rejects a token is asked once more with a new token, because the first one may have expired on the way.
 * If the broker rejects that one too, requests reject with `AuthenticationFailed`, and the status shows the reason.
 * Later requests try again.
 */
export class AuthenticatedCluster extends Cluster {
  readonly #tokens: TokenSource;

  constructor(host: ClientHost, { credentials, ...options }: AuthenticatedOptions) {
    const tokens = new TokenSource(host.clock, credentials);
    super(host, { ...options, sasl: { mechanism: 'oauthbearer', token: () => tokens.token() } });
    this.#tokens = tokens;
  }

  override connect(...args: Parameters<Cluster['connect']>): ReturnType<Cluster['connect']> {
    return this.#withNewToken(() => super.connect(...args));
  }

  override askAny<In, Out>(
    ...args: Parameters<typeof Cluster.prototype.askAny<In, Out>>
  ): Promise<Out> {
    return this.#withNewToken(() => super.askAny<In, Out>(...args));
  }

  async #withNewToken<T>(attempt: () => Promise<T>): Promise<T> {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof AuthenticationFailed) || this.isClosed) throw error;
      this.#tokens.discard();
    }
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof AuthenticationFailed) {
        this.#tokens.discard();
        this.status.send('brokers.unreachable', { lastError: error.message });
      }
      throw error;
    }
  }
}
