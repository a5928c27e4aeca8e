/**
 * The client's API for creating, describing, deleting and promoting links. A link copies topics from one cluster to
 * another. Promoting a link ends the copying and lets clients write to the copies. Kafka does not have this feature.
 */
import {
  LinkAction,
  alterLinkRequest,
  alterLinkResponse,
  describeLinksRequest,
  describeLinksResponse,
  type AlterLinkRequest,
} from '@odradek/protocol';
import { check } from '../admin/asking.ts';
import { api } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';

export interface NewLink {
  readonly name: string;
  /** `from`: the other cluster is the source of the topics. */
  readonly direction: 'from' | 'to';
  /** Addresses of the other cluster, such as "kafka-1:9092". */
  readonly addresses: readonly string[];
  /** Names of topics; `*` stands for any characters. */
  readonly topics: readonly string[];
  /** Groups whose committed offsets are copied, too; `*` stands for any characters. */
  readonly groups: readonly string[];
  /** Settings of Kafka's clients for the connection to the other cluster, such as `security.protocol`. */
  readonly settings: ReadonlyMap<string, string>;
}

export type LinkState = 'connecting' | 'copying' | 'away' | 'refused' | 'finishing' | 'finished';

export interface LinkInfo extends Omit<NewLink, 'settings' | 'topics' | 'groups' | 'direction'> {
  readonly direction: string;
  readonly topicPatterns: readonly string[];
  readonly groupPatterns: readonly string[];
  /** The broker does not return the values, because they can be secrets. */
  readonly settingNames: readonly string[];
  readonly state: LinkState;
  readonly reason: string | undefined;
  readonly topics: readonly {
    readonly topic: string;
    /** Number of offsets that are not copied yet. Undefined if it is not known. */
    readonly lag: number | undefined;
    /** Why the topic is not copied. */
    readonly reason: string | undefined;
  }[];
}

const alterLinkApi = /*@__PURE__*/ api(alterLinkRequest, alterLinkResponse);
const describeLinksApi = /*@__PURE__*/ api(describeLinksRequest, describeLinksResponse);

const NOTHING = { direction: 'from', addresses: [], topics: [], groups: [], settings: [] } as const;

/** @throws BrokerError with the reason, for example DUPLICATE_RESOURCE */
export const createLink = (cluster: Cluster, { settings, ...link }: NewLink): Promise<void> =>
  alter(cluster, {
    ...link,
    action: LinkAction.create,
    isForced: false,
    settings: [...settings].map(([name, value]) => ({ name, value })),
  });

/**
 * Ends the copying, so that clients may write to the copies. The call resolves before this is done: `describeLinks`
 * shows the progress.
 *
 * @param isForced - whether to promote the link even if records of the source cannot be copied
 */
export const promoteLink = (cluster: Cluster, name: string, isForced = false): Promise<void> =>
  alter(cluster, { ...NOTHING, name, action: LinkAction.promote, isForced });

/** Ends the copying. The copies stay, and clients still cannot write to them. */
export const deleteLink = (cluster: Cluster, name: string): Promise<void> =>
  alter(cluster, { ...NOTHING, name, action: LinkAction.delete, isForced: false });

/**
 * Describes links by name; null for all. Links that do not exist are left out.
 *
 * @throws UnsupportedApi when the broker is not an Odradek broker
 */
export async function describeLinks(
  cluster: Cluster,
  names: readonly string[] | null = null,
): Promise<readonly LinkInfo[]> {
  const answer = await cluster.askAny(describeLinksApi, { names });
  check(answer.errorCode, { api: 'DescribeLinks', detail: answer.errorMessage });
  return answer.links.map(({ state, reason, topics, ...link }) => ({
    ...link,
    state: state as LinkState,
    reason: reason ?? undefined,
    topics: topics.map(({ name: topic, lag, reason: why }) => ({
      topic,
      lag: lag < 0 ? undefined : lag,
      reason: why ?? undefined,
    })),
  }));
}

async function alter(cluster: Cluster, request: AlterLinkRequest): Promise<void> {
  const { errorCode, errorMessage } = await cluster.askAny(alterLinkApi, request);
  check(errorCode, { api: 'AlterLink', detail: errorMessage });
}
