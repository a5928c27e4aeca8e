/**
 * Looks up partition leaders in the background, with Metadata requests. If a request fails or a leader is still
 * unknown, the next lookup is delayed by a backoff.
 */
import type { Cluster } from './cluster.ts';
import { asError } from '../errors/errors.ts';
import type { TopicMetadata } from './leaders-seen.ts';
import { backoffMs } from '../errors/retry.ts';

export class LeaderSearch {
  readonly #cluster: Cluster;
  readonly #mayCreate: boolean;
  #isSearching = false;
  #failures = 0;

  /** `mayCreate`: whether the broker may create missing topics, for example after it has lost its storage. */
  constructor(cluster: Cluster, mayCreate: boolean) {
    this.#cluster = cluster;
    this.#mayCreate = mayCreate;
  }

  /**
   * Does nothing while another search runs.
   *
   * - `failed` is called if no broker could be asked.
   * - `isMissing` returns whether leaders are still missing. Its argument is undefined if no broker could be asked.
   * - `done` is called after the request. If leaders are missing, it is called again after a pause. Then call `find`
   *   again.
   */
  async find(
    topics: readonly string[],
    isMissing: (found: readonly TopicMetadata[] | undefined) => boolean,
    done: () => void,
    failed: (error: Error) => void,
  ): Promise<void> {
    if (this.#isSearching) return;
    this.#isSearching = true;
    const { host, retry } = this.#cluster;
    let found: readonly TopicMetadata[] | undefined;
    try {
      found = (await this.#cluster.metadata({ topics, mayCreate: this.#mayCreate })).topics;
    } catch (error) {
      failed(asError(error));
    }
    const end = (): void => {
      this.#isSearching = false;
      done();
    };
    if (this.#cluster.isClosed || !isMissing(found)) {
      this.#failures = 0;
      end();
      return;
    }
    // Partitions whose leader was found do not wait for the pause.
    done();
    host.clock.setTimeout(end, backoffMs(host, retry, this.#failures++));
  }
}
