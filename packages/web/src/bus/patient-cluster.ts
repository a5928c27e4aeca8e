/**
 * A broker in the browser can keep local copies of a server's topics. `PatientCluster` is the client through which a
 * web page reads these copies. A copy can be created only while the server is reachable, but the page may be offline
 * for hours. So this client waits indefinitely for a copy that does not exist yet, whereas an ordinary client gives up
 * after a minute. It also never asks the broker to create a local topic in the place of a copy.
 */
import type { ClientHost, ClusterOptions, MetadataQuery, TopicMetadata } from '@odradek/client';
import { Cluster } from '@odradek/client/cluster';
import { BrokerError } from '@odradek/client/errors';
import type { MetadataResponse } from '@odradek/protocol';
import { ErrorCode } from '@odradek/protocol/core';
import { mirrorSelector, newMirrorsChannel } from '../mirror/selection.ts';

/** The topics that any tab wants mirrored. */
export interface WantedTopics {
  /** Names and patterns. They may change at any time. */
  readonly topics: readonly string[];
  /** Resolves when `topics` is up to date. */
  refresh?(): Promise<void>;
}

export class PatientCluster extends Cluster {
  override readonly isMirrored: (topic: string) => boolean;
  readonly #wanted: WantedTopics;
  readonly #newMirrors: BroadcastChannel;

  /** @param name - the name of the bus */
  constructor(host: ClientHost, options: ClusterOptions, name: string, wanted: WantedTopics) {
    super(host, options);
    this.#wanted = wanted;
    this.isMirrored = (topic) => mirrorSelector(wanted)(topic);
    this.#newMirrors = new BroadcastChannel(newMirrorsChannel(name));
  }

  /** The broker may not know of a wish: it learns of it a moment later, or never if it is of an earlier version. */
  override async metadata(query: MetadataQuery): Promise<MetadataResponse> {
    if (query.mayCreate !== true || query.topics === null) return super.metadata(query);
    await this.#wanted.refresh?.();
    const copies = query.topics.filter(this.isMirrored);
    if (copies.length === 0) return super.metadata(query);
    const others = query.topics.filter((name) => !copies.includes(name));
    const [ofCopies, ofOthers] = await Promise.all([
      super.metadata({ topics: copies }),
      others.length === 0 ? undefined : super.metadata({ ...query, topics: others }),
    ]);
    const awaited = ofCopies.topics.map((topic) =>
      topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        ? { ...topic, errorCode: ErrorCode.LEADER_NOT_AVAILABLE }
        : topic,
    );
    return { ...ofCopies, topics: [...awaited, ...(ofOthers?.topics ?? [])] };
  }

  override async topic(
    ...[name, options = {}]: Parameters<Cluster['topic']>
  ): Promise<TopicMetadata> {
    if (options.mayCreate !== true || options.timeoutMs !== undefined)
      return super.topic(name, options);
    for (;;) {
      const over = new AbortController();
      const again = this.#whenCreated(name, over.signal).then(() => super.topic(name, options));
      try {
        return await Promise.race([super.topic(name, options), again]);
      } catch (error) {
        const isPending =
          error instanceof BrokerError && error.code === ErrorCode.LEADER_NOT_AVAILABLE;
        if (!isPending || this.isClosed || this.#wanted.topics.length === 0) throw error;
      } finally {
        over.abort();
      }
    }
  }

  override close(): void {
    this.#newMirrors.close();
    super.close();
  }

  /** The broker tells all tabs when it has created a copy. */
  #whenCreated(topic: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) =>
      this.#newMirrors.addEventListener(
        'message',
        ({ data }) => {
          if (data === topic) resolve();
        },
        { signal },
      ),
    );
  }
}
