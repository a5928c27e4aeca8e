/** Adds share groups (KIP-932) to a group coordinator, and holds the objects that all its shards share. */
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import type { GroupKind, PartitionServices } from '../../groups/group-kind.ts';
import type { GroupHost } from '../../groups/host.ts';
import type { Shards } from '../../groups/shards.ts';
import { topicSourceOf } from '../../groups/topic-source.ts';
import { shareGroupCodec } from './record-codec.ts';
import type { ShareGroupHost } from './services.ts';
import { ShareGroupActors } from './share-group-actors.ts';
import { ShareGroupRequests } from './share-group-requests.ts';
import { shareGroupSource } from './share-group-source.ts';
import { ShareGroups } from './share-groups.ts';

export interface ShareKindHost {
  /** For share groups. Without it there are none. */
  readonly shareGroups?: ShareGroupHost;
}

/** Returns what answers the requests of share groups. */
export function addShareGroups(
  coordinator: GroupCoordinator,
  kindHost: ShareKindHost,
): ShareGroupRequests {
  return coordinator.addKind((host, shards) => new ShareKind(host, shards, kindHost)).requests;
}

class ShareKind implements GroupKind<ShareGroups> {
  readonly name = 'share';
  readonly codec = shareGroupCodec;
  readonly requests: ShareGroupRequests;
  readonly #host: GroupHost;
  readonly #kindHost: ShareKindHost;
  readonly #actors: ShareGroupActors;

  constructor(host: GroupHost, shards: Shards, kindHost: ShareKindHost) {
    this.#host = host;
    this.#kindHost = kindHost;
    this.#actors = new ShareGroupActors(host.clock);
    this.requests = new ShareGroupRequests(shareGroupSource(host, shards, this));
  }

  createFamily({ logger, append }: PartitionServices): ShareGroups | undefined {
    const { shareGroups } = this.#kindHost;
    return (
      shareGroups &&
      new ShareGroups({
        ...shareGroups,
        clock: this.#host.clock,
        logger,
        topics: topicSourceOf(this.#host),
        actors: this.#actors,
        append,
      })
    );
  }
}
