/**
 * Lists the features that a cluster may use only when all its members have them (KIP-584). Anything that an earlier
 * broker would ignore or fail on needs a row here. The rest follows from the row: what brokers register, which requests
 * are refused, which brokers cannot join, and what ApiVersions and `odradek cluster` report.
 */
import { ApiKey, LinkAction } from '@odradek/protocol';
import type {
  AlterClientQuotasRequest,
  AlterLinkRequest,
  AlterUserScramCredentialsRequest,
} from '@odradek/protocol';
import type { MetadataImage } from '../metadata/image.ts';
import { isSetAnywhere, setsGroupConfig, settingKey } from './config-use.ts';

export interface Feature {
  readonly name: string;
  /** The level at which the feature is on. This version supports the levels from 0 to this one. */
  readonly level: number;
  /** What the feature is for, in the plural, for messages. */
  readonly what: string;
  /** The requests that need the feature, by API key. A request that only removes something needs none. */
  readonly neededBy?: Readonly<Record<number, (request: never) => boolean>>;
  /** Whether the metadata shows that the cluster uses the feature. */
  readonly isUsed?: (image: MetadataImage) => boolean;
  /** For a feature whose use the metadata does not show: whether the cluster may be using it. */
  readonly mayBeUsed?: (image: MetadataImage) => boolean;
  /** Set if its use cannot be undone, and turning it off harms no data and no rights. */
  readonly allowsUnsafeDowngrade?: true;
}

const always = (): boolean => true;
const isPausing = (key: string, value: string): boolean =>
  key === 'odradek.paused' && !isOff(value);
const isForDeadLetters = (key: string, value: string): boolean =>
  key.startsWith('errors.deadletterqueue.') && !isOff(value);
const isErasing = (key: string, value: string): boolean =>
  key === 'odradek.erase.request' && Number(value) !== -1;
const isOff = (value: string): boolean => /^(false)?$/i.test(value.trim());

export const FEATURES = [
  {
    name: 'group.version',
    level: 1,
    what: 'consumer groups with the protocol of KIP-848, and settings of groups',
    neededBy: {
      [ApiKey.ConsumerGroupHeartbeat]: always,
      [ApiKey.AlterConfigs]: setsGroupConfig,
      [ApiKey.IncrementalAlterConfigs]: setsGroupConfig,
    },
    mayBeUsed: ({ topics }) => topics.has('__consumer_offsets'),
    allowsUnsafeDowngrade: true,
  },
  {
    name: 'share.version',
    level: 1,
    what: 'share groups (queues)',
    neededBy: { [ApiKey.ShareGroupHeartbeat]: always, [ApiKey.AlterShareGroupOffsets]: always },
    isUsed: ({ topics }) => topics.has('__share_group_state'),
    allowsUnsafeDowngrade: true,
  },
  {
    name: 'transaction.version',
    level: 2,
    what: 'transactions that each have their own producer epoch',
  },
  {
    name: 'odradek.acl.version',
    level: 1,
    what: 'ACLs',
    neededBy: { [ApiKey.CreateAcls]: always },
    isUsed: ({ acls }) => acls.size > 0,
  },
  {
    name: 'odradek.dead.letter.version',
    level: 1,
    what: 'dead-letter topics',
    neededBy: settingKey(isForDeadLetters),
    isUsed: (image) => isSetAnywhere(image, isForDeadLetters),
  },
  { name: 'odradek.erase.author.version', level: 1, what: 'topics that erase authors' },
  { name: 'odradek.erase.event.version', level: 1, what: 'topics that erase single events' },
  { name: 'odradek.erase.row.version', level: 1, what: 'topics that erase rows and results' },
  {
    name: 'odradek.erase.version',
    level: 1,
    what: 'topics that erase records',
    neededBy: settingKey(isErasing),
    isUsed: (image) => isSetAnywhere(image, isErasing),
  },
  {
    name: 'odradek.link.version',
    level: 1,
    what: 'links',
    neededBy: { [ApiKey.AlterLink]: (it: AlterLinkRequest) => it.action === LinkAction.create },
    isUsed: ({ links }) => links.size > 0,
  },
  {
    name: 'odradek.pause.version',
    level: 1,
    what: 'paused topics',
    neededBy: settingKey(isPausing),
    isUsed: (image) => isSetAnywhere(image, isPausing),
  },
  {
    name: 'odradek.quota.version',
    level: 1,
    what: 'quotas',
    neededBy: {
      [ApiKey.AlterClientQuotas]: ({ entries }: AlterClientQuotasRequest) =>
        entries.some(({ ops }) => ops.some((it) => !it.remove)),
    },
    isUsed: ({ quotas }) => quotas.size > 0,
  },
  {
    name: 'odradek.scram.version',
    level: 1,
    what: 'SCRAM users',
    neededBy: {
      [ApiKey.AlterUserScramCredentials]: (it: AlterUserScramCredentialsRequest) =>
        it.upsertions.length > 0,
    },
    isUsed: ({ scramUsers }) => scramUsers.size > 0,
  },
  {
    // Snapshots have format 2 whether or not the cluster has such clients.
    name: 'odradek.tree.version',
    level: 1,
    what: "ZooKeeper's clients and snapshots of the metadata in format 2",
    mayBeUsed: always,
  },
] as const satisfies readonly Feature[];

export type FeatureName = (typeof FEATURES)[number]['name'];

export const featureNamed = (name: string): Feature | undefined =>
  FEATURES.find((it) => it.name === name);
