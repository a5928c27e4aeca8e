/**
 * A mirror with a pattern needs the list of all topics every few seconds. With many mirrors and many topics, these lists
 * would be most of the server's work. So the list is requested again only if the server's metadata has changed.
 */
import { describeClusterRequest, describeClusterResponse } from '@odradek/protocol';
import type { MetadataResponse } from '@odradek/protocol';
import { api } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { UnsupportedApi } from '../errors/errors.ts';

const describeClusterApi = /*@__PURE__*/ api(describeClusterRequest, describeClusterResponse);
const NO_STAMP = '';
/** A server without stamps may be upgraded. */
const ASKED_AGAIN_MS = 600_000;

export class AllTopics {
  readonly #cluster: Cluster;
  #known: { readonly stamp: string; readonly metadata: MetadataResponse } | undefined;
  #noStampsUntilMs = -Infinity;
  #isFirst = true;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async metadata(): Promise<MetadataResponse> {
    // Records wait for the first list, so it must not take further round trips.
    const stamp = this.#isFirst ? NO_STAMP : await this.#stamp();
    if (stamp === this.#known?.stamp) return this.#known.metadata;
    this.#known = undefined;
    const metadata = await this.#cluster.metadata({ topics: null });
    this.#isFirst = false;
    // With another stamp afterwards, the list may come from another broker, which is behind.
    if (stamp !== NO_STAMP && stamp === (await this.#stamp())) this.#known = { stamp, metadata };
    return metadata;
  }

  async #stamp(): Promise<string> {
    const nowMs = this.#cluster.host.clock.monotonicMs();
    if (nowMs < this.#noStampsUntilMs) return NO_STAMP;
    const { metadataStamp } = await this.#cluster
      .askAny(describeClusterApi, { includeClusterAuthorizedOperations: false, wantsStamp: true })
      .catch((error: unknown) => {
        if (error instanceof UnsupportedApi) return { metadataStamp: NO_STAMP };
        throw error;
      });
    if (metadataStamp === NO_STAMP) this.#noStampsUntilMs = nowMs + ASKED_AGAIN_MS;
    return metadataStamp;
  }
}
