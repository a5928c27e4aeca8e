/** Opens the data folder of a broker in Node. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { parseVoters, type BrokerConfig } from '@odradek/broker';
import type { BufferPool, Clock, Random, Volume } from '@odradek/ports';
import { createMemoryVolume } from '@odradek/storage/memory';
import { openNodeVolume, type JournalOptions } from '@odradek/storage/node';
import { isReplacedData } from './copies-aside.ts';
import { DiskReserve } from './disk-reserve.ts';
import { HANDOVER_KEY, openAfterHandover } from './handover.ts';
import { BrokerConfigError, type StartBrokerOptions } from './running-broker.ts';

const MEMBER_WARNING =
  'this broker belongs to a running cluster. Backups of its brokers from different moments do not fit together: stop all brokers for a backup of the cluster (docs/operating/backup.md)';

const MEMORY_WARNING =
  'the broker runs in memory although NODE_ENV is production, and loses all data when it stops: give it a folder with `dataDir` or --data-dir';

export interface BrokerStorage {
  readonly volume: Volume;
  /** Resolves if the broker must stop, so that its next start replays the journal. `volume.close` then rejects. */
  readonly failed: Promise<void>;
  /** Only for a standalone broker with a folder. In a cluster, other brokers serve the readers. */
  readonly reserve?: DiskReserve | undefined;
}

export async function openStorage(
  { memory, openVolume, logger, warnAboutFolder }: StartBrokerOptions,
  config: BrokerConfig,
  host: { readonly clock: Clock; readonly random: Random; readonly buffers: BufferPool },
): Promise<BrokerStorage> {
  const { clock, random, buffers } = host;
  let fail!: () => void;
  const failed = new Promise<void>((resolve) => (fail = resolve));
  const warn = warnAboutFolder ?? ((message: string): void => logger.warn(message));
  if (memory) {
    if (process.env['NODE_ENV'] === 'production') warn(MEMORY_WARNING);
    return { volume: createMemoryVolume({ random, buffers }), failed };
  }
  const onFailed: JournalOptions['onFailed'] = (error) => {
    logger.error(`the broker stops: ${error.message}`);
    fail();
  };
  const journal = config['odradek.log.journal.enable']
    ? { clock, random, logger, onFailed }
    : undefined;
  const directory = dataFolder(config);
  const voters = parseVoters(config['controller.quorum.voters']);
  const hasPeers = typeof voters !== 'string' && voters.some(({ id }) => id !== config['node.id']);
  const snapshotWarning = hasPeers ? MEMBER_WARNING : undefined;
  const reserve = hasPeers ? undefined : new DiskReserve(directory, warn);
  // Whatever keeps this from writing also fails the next step, whose error has the remedy.
  await reserve?.releaseIfFull().catch(() => {});
  const volume = await openAfterHandover(
    { timeoutMs: config[HANDOVER_KEY], warn },
    () =>
      openVolume?.(directory, journal) ??
      openNodeVolume({ directory, buffers, journal, snapshotWarning }),
  );
  // With `openVolume` there may be no such folder.
  for (const name of await readdir(directory).catch(() => []))
    if (isReplacedData(name))
      warn(
        `${join(directory, name)} has the data from before a restore, which no erasure reaches: delete it when you no longer need it`,
      );
  return { volume, failed, reserve };
}

/** Kafka's `log.dirs` may list several folders. This version supports one. */
export const dataFolder = (config: BrokerConfig): string => {
  const named = config['log.dirs'];
  const directories = named.length > 0 ? named : config['log.dir'];
  if (directories.length !== 1) {
    throw new BrokerConfigError(
      `log.dirs has ${directories.length} folders: configure one, because this version does not support several`,
    );
  }
  return directories[0]!;
};
