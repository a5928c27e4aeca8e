/**
 * Defines the options for creating a broker. They are supplied by the host, the program in which the broker runs. Also
 * defines `BrokerFailure`, the error that a broker reports when it cannot continue.
 */
import type { LoadPatternEngine } from '@odradek/coordinator';
import type { LogConfig, LogResourcesOptions } from '@odradek/log';
import type {
  Clock,
  Compression,
  CreateTokenVerifier,
  Crc32c,
  Cryptography,
  Dial,
  Logger,
  Probe,
  Random,
  RoomInspector,
  Volume,
} from '@odradek/ports';
import type { QuorumMemberOptions } from '@odradek/quorum';
import type { ConfigEntry } from './config/index.ts';
import type { BudgetLimits } from './connection/request-budget.ts';
import type { Software } from './metadata/nodes.ts';
import type { LinkDirection } from './metadata/nodes.ts';
import type { LinkRunner } from './parts/links/link-runner.ts';

export interface BrokerOptions {
  /** The configuration as the user wrote it. The host has already rejected invalid values. */
  readonly entries: readonly ConfigEntry[];
  /** Owned by the host, which closes the volume after the broker has stopped. */
  readonly volume: Volume;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Needed for SCRAM. Undefined in a page that was loaded over plain http, because the browser offers no cryptography
   * there.
   */
  readonly cryptography?: Cryptography;
  /** Needed for the SASL mechanism OAUTHBEARER. */
  readonly createTokenVerifier?: CreateTokenVerifier;
  readonly logger: Logger;
  readonly crc32c: Crc32c;
  readonly compression: Compression;
  /** Connects to the peer listeners of other members. A standalone broker needs none. */
  readonly dialPeer?: Dial;
  /**
   * For a broker in a page, which has no certificate: returns a token for its next connection to another member.
   * `refused` is the last token, if that member has refused it.
   */
  readonly newPeerToken?: (refused: string | undefined) => Promise<string>;
  /**
   * Topics that come from another cluster (mirror/mirror.ts). A client request that names such a topic does not create
   * it.
   */
  readonly isMirrored?: (topic: string) => boolean;
  /**
   * Whether other brokers can connect to this one. They cannot connect to a broker in a browser's tab.
   * Default: true.
   */
  readonly isReachable?: boolean;
  /** An id that changes whenever the machine restarts (boot-file.ts). Omitted if the host does not know it. */
  readonly bootId?: string;
  /** When the data folder was restored from a backup. Omitted if it never was. */
  readonly restoredMs?: number | undefined;
  /** The names of the folders beside the logs that may have records of this topic. Omitted without a data folder. */
  readonly copiesAside?: ((topic: string) => Promise<readonly string[]>) | undefined;
  /** The limit of the heap. It determines how many partitions the broker accepts. Omitted if unknown. */
  readonly heapBytes?: number;
  /** While this returns a reason, clients' records for the topic are refused, and it stays readable. Without a topic, it answers for most of them. */
  readonly whyReadOnly?: (topic?: string) => string | undefined;
  /** Answers InspectRooms. Set if the host runs the rooms of an app. */
  readonly inspectRooms?: RoomInspector | undefined;
  /** For a host with little memory, or one that starts its broker very often. */
  readonly budgets?: BrokerBudgets;
  /** For hosts in virtual time, which cannot wait for an import. By default, re2js is imported on demand. */
  readonly loadPatternEngine?: LoadPatternEngine;
  /** For tests of upgrades only: the version and the features that the broker reports to its cluster. */
  readonly software?: Software;
  /**
   * Loads each optional part only when it is needed. A member of a cluster loads all of them nevertheless.
   * Default: false.
   */
  readonly loadsPartsOnDemand?: boolean;
  /** Parts that the host has imported itself, by name: `allParts` of `@odradek/broker/all-parts`. */
  readonly importedParts?: Readonly<Record<string, object>>;
  /** With them, a standalone broker runs links. */
  readonly linkRunners?: Readonly<Partial<Record<LinkDirection, LinkRunner>>>;
  /** For simulations only. */
  readonly probe?: Probe;
}

/** Replaces limits that have no configuration key, and whose defaults are those of a server. */
export interface BrokerBudgets {
  readonly logs?: Pick<LogResourcesOptions, 'tailBytesMax' | 'indexBytesMax' | 'readAheadBytesMax'>;
  readonly requests?: Partial<
    Pick<BudgetLimits, 'requestBytesMax' | 'waitingBytesMax' | 'answerBytesMax'>
  >;
  readonly metadataLog?: Partial<Pick<LogConfig, 'segmentIndexBytes'>>;
  readonly quorum?: Pick<QuorumMemberOptions, 'snapshotIntervalBytes'>;
}

/** The broker cannot continue. The message contains the reason. */
export class BrokerFailure extends Error {
  override readonly name = 'BrokerFailure';
}
