/**
 * A cluster link copies topics from another cluster, called the source. This file defines the interface through which
 * the broker reads from the source. The implementation is in `@odradek/client/link-source`. Because the broker does not
 * import the client package, the program that starts the broker has to pass that implementation in.
 */
import type { MirrorSource } from '../../mirror/mirror-source.ts';
import type { LinkNode } from '../../metadata/nodes.ts';

export interface SourceOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string | null;
}

/** All methods reject when there is no response. */
export interface LinkSource extends MirrorSource {
  /** The ends of the first `partitions` partitions of a topic: the offsets after the last committed records. */
  endsOf(topic: string, partitions: number): Promise<readonly number[]>;
  /** The ids of all groups that can have committed offsets. */
  groups(): Promise<readonly string[]>;
  /** The committed offsets of a group. */
  committed(groupId: string): Promise<readonly SourceOffset[]>;
}

/** Rejects with the reason if the settings of the link cannot be used. Does not wait for a connection. */
export type OpenLinkSource = (
  link: Pick<LinkNode, 'addresses' | 'settings'>,
) => Promise<LinkSource>;
