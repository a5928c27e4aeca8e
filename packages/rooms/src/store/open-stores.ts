import { WorkSlices, assertFileName, type Clock, type Logger, type Random } from '@odradek/ports';
import { DiskWork, type DiskDelays } from './disk-work.ts';
import type { Engine, Table } from './engine/port.ts';
import { PartitionStore, type StoreContent } from './partition-store.ts';
import type { IndexFiles } from './upgrade/index-files.ts';
import { OldIndexes, type CheckpointTest } from './upgrade/old-indexes.ts';
import { WriteBehind } from './write-behind.ts';

const MEMORY_BYTES = 32 * 1024 * 1024;
/** The name of a partition's store ends with a number, so none has this one. */
const TRIAL_TABLE = 'trial';
const TRIAL_BYTES = 16 * 1024;

export interface StoresOptions {
  /** It is closed with the stores. */
  readonly engine: Engine;
  /** Where earlier versions kept their indexes. The volume stays open. */
  readonly oldIndexes?: IndexFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The most that all stores together use for changes that are not written yet. 32 MiB by default. */
  readonly memoryBytes?: number | undefined;
  /** Asked for each changed store at the end. Without it all are written. The next start reads the rest again. */
  readonly isWorthStoring?: (unwrittenLogBytes: number) => boolean;
  /** While it is false, no index is built, so that the rest of the space is left for deletions and erasures. */
  readonly hasSpaceForIndexes?: () => boolean;
}

/** The stores of one server. They are derived from the log, and written behind it. */
export interface Stores {
  /**
   * The store of a partition. Its owner calls `load`, which opens its table and can take long.
   *
   * @param name - a valid segment of a file name
   */
  storeOf(
    name: string,
    hasRows: boolean,
    hasQuotas?: boolean,
    tables?: StoreContent['tables'],
    unusedFileMs?: StoreContent['unusedFileMs'],
  ): PartitionStore;
  /** Imports the index of an earlier version, if there is one. It comes before the first record is applied. */
  upgrade(store: PartitionStore, isValid: CheckpointTest): Promise<void>;
  /** Removes all other stores, open or not. */
  keepOnly(names: readonly string[]): Promise<void>;
  /** Why one of the stores cannot be opened or written. Undefined if the last attempt of each has succeeded. */
  diskError(): unknown;
  diskDelays(): DiskDelays;
  /** Why the last `keepOnly` has left stores behind. Undefined if it has not. */
  removalError(): unknown;
  /** Writes to a table of its own, which the next `keepOnly` removes. Rejects if the disk does not take that. */
  tryWrite(): Promise<void>;
  close(): Promise<void>;
}

export function openStores(options: StoresOptions): Stores {
  const { engine, clock, random, logger, memoryBytes = MEMORY_BYTES } = options;
  if (!(memoryBytes > 0)) throw new RangeError(`memoryBytes is ${memoryBytes}: use more than 0`);
  const writeBehind = new WriteBehind(clock, logger, memoryBytes);
  const disk = new DiskWork(clock);
  const slices = new WorkSlices(clock);
  const { hasSpaceForIndexes } = options;
  const parts = { clock, disk, logger, random, writeBehind, slices, hasSpaceForIndexes };
  const stores = new Map<string, PartitionStore>();
  const old =
    options.oldIndexes && new OldIndexes(options.oldIndexes, logger, engine.isVolatile === true);
  let closed: Promise<void> | undefined;
  let removalError: unknown;
  let trialTable: Table | undefined;
  /** A trial and a removal take turns, because no table may be removed while it is being written. Never rejects. */
  let turn: Promise<unknown> = Promise.resolve();

  function inTurn(work: () => Promise<void>): Promise<void> {
    const done = turn.then(() => disk.note(work()));
    turn = done.catch(() => {});
    return done;
  }

  async function tryWrite(): Promise<void> {
    if (closed !== undefined) return;
    trialTable ??= await engine.open(TRIAL_TABLE);
    await trialTable.clear();
    await trialTable.write([['trial', new Uint8Array(TRIAL_BYTES)]]);
  }

  async function closeAllBut(names: readonly string[]): Promise<void> {
    for (const [name, store] of stores) {
      if (names.includes(name)) continue;
      stores.delete(name);
      await store.close();
    }
  }

  async function close(): Promise<void> {
    await writeBehind.close(options.isWorthStoring);
    await closeAllBut([]);
    await turn;
    await engine.close();
  }

  return {
    storeOf(name, hasRows, hasQuotas = false, tables = [], unusedFileMs) {
      if (closed !== undefined) throw new Error('the stores of rooms are closed');
      assertFileName(name);
      if (name.includes('/')) throw new RangeError(`the name of the store ${name} contains "/"`);
      const content = { hasRows, hasQuotas, tables, unusedFileMs };
      const open = (): Promise<Table> => engine.open(name, (damage) => store.fail(damage));
      const store: PartitionStore =
        stores.get(name) ?? new PartitionStore(parts, name, open, content);
      stores.set(name, store);
      return store;
    },
    upgrade: async (store, isValid) => old?.importInto(store, isValid),
    async keepOnly(names) {
      if (closed !== undefined) return;
      await closeAllBut(names);
      try {
        await inTurn(() => {
          trialTable = undefined;
          return engine.keepOnly(names);
        });
        await old?.keepOnly(names);
        removalError = undefined;
      } catch (error) {
        removalError = error;
        logger.warn('unused stores of rooms stay until the next start', { error });
      }
    },
    diskError: () => [...stores.values()].find((it) => it.diskError !== undefined)?.diskError,
    diskDelays: () => disk.delays,
    removalError: () => removalError,
    tryWrite: () => inTurn(tryWrite),
    close: () => (closed ??= close()),
  };
}
