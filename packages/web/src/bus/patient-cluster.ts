/**
 * A broker in the browser can keep local copies of a server's topics. `PatientCluster` is the client through which a
 * web page reads these copies. A copy can be created only while the server is reachable, but the page may be offline
 * for hours. So this client waits indefinitely for a copy that does not exist yet, whereas an ordinary client gives up
 * after a minute. It also never asks the broker to create a local topic in the place of a copy.
 */
import type { ClientHost, ClusterOptions, MetadataQuery, TopicMetadata } from '@odradek/client';
import { ClusterBase, type ClusterProtocol } from '@odradek/client/cluster-base';
import { BrokerError } from '@odradek/client/errors';
import type { MetadataResponse } from '@odradek/protocol';
import { ErrorCode } from '@odradek/protocol/basics';
import { isWantedBy, newMirrorsChannel } from '../mirror/selection.ts';
import type { MirrorSelection } from '../mirror/selection.ts';

/** What this tab, and what all tabs want mirrored. Undefined while the broker is not needed. */
type Wanted = () =>
  | {
      readonly shared: { readonly wanted: readonly MirrorSelection[] };
      readonly wishes: {
        readonly selections: readonly MirrorSelection[];
        refresh(): Promise<void>;
      };
    }
  | undefined;

export class PatientCluster extends ClusterBase {
  override readonly isMirrored: (topic: string) => boolean;
  readonly #wanted: Wanted;
  readonly #name: string;

  /** @param name - the name of the bus */
  constructor(
    host: ClientHost,
    options: ClusterOptions,
    protocol: ClusterProtocol,
    name: string,
    wanted: Wanted,
  ) {
    super(host, options, protocol);
    this.#wanted = wanted;
    this.isMirrored = (topic) => isWantedBy(this.#selections(), topic);
    this.#name = name;
  }

  /** The broker may not know of a wish: it learns of it a moment later, or never if it is of an earlier version. */
  override async metadata(query: MetadataQuery): Promise<MetadataResponse> {
    if (query.mayCreate !== true || query.topics === null) return super.metadata(query);
    // A bus knows the wishes of other tabs only when its first request has started the broker.
    if (this.#wanted() === undefined) await super.metadata({ topics: [] });
    await this.#wanted()?.wishes.refresh();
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
    ...[name, options = {}]: Parameters<ClusterBase['topic']>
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
        const isMirroring = this.#selections().some(({ topics }) => topics.length > 0);
        if (!isPending || this.isClosed || !isMirroring) throw error;
      } finally {
        over.abort();
      }
    }
  }

  /** This tab's own wishes count at once, before their lock is granted. */
  #selections(): MirrorSelection[] {
    const broker = this.#wanted();
    return broker ? [...broker.shared.wanted, ...broker.wishes.selections] : [];
  }

  /** The broker tells all tabs when it has created a copy. */
  #whenCreated(topic: string, signal: AbortSignal): Promise<void> {
    const channel = new BroadcastChannel(newMirrorsChannel(this.#name));
    signal.addEventListener('abort', () => channel.close());
    return new Promise((resolve) =>
      channel.addEventListener('message', ({ data }) => (data === topic ? resolve() : undefined)),
    );
  }
}
