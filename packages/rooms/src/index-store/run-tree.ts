/** The runs of one index, as a log-structured merge tree: new entries are in memory, and move into ever larger files. */
import type { Progress } from './manifest.ts';
import { bytesOfRuns, MemoryTable, type MemoryRun } from './memory-table.ts';
import { runsToMerge } from './merge-policy.ts';
import { DamagedIndex } from './partition-index.ts';
import type { FileRun } from './run-file.ts';
import { NOTHING_STORED, type RunFolder, type Stored } from './run-folder.ts';
import type { Run } from './scan.ts';

/** With so many runs, storing waits for the merges. */
const RUNS_MAX = 32;

/** Ends work whose result nobody needs any more. */
class Abandoned extends Error {}

/** Everything that `clear` forgets. Work in the background has lost its purpose when the tree has another state. */
interface State {
  stored: Stored;
  readonly table: MemoryTable;
  /** The progress at the last checkpoint, and the bytes of the log between the stored one and it. */
  progress: Progress;
  unstoredLogBytes: number;
  /** Taken from the table to be stored. They stay here if that fails. */
  leaving: readonly MemoryRun[];
  readonly merging: Set<FileRun>;
  damage?: DamagedIndex;
}

const stateOf = (stored: Stored): State => ({
  stored,
  table: new MemoryTable(),
  progress: stored.progress,
  unstoredLogBytes: 0,
  leaving: [],
  merging: new Set(),
});

export class RunTree {
  readonly folder: RunFolder;
  #state: State;
  #isClosing = false;
  /** Changes of the manifest take turns. */
  #lastChange: Promise<unknown> = Promise.resolve();

  constructor(folder: RunFolder, stored: Stored) {
    this.folder = folder;
    this.#state = stateOf(stored);
  }

  get table(): MemoryTable {
    return this.#state.table;
  }

  get storedProgress(): Progress {
    return this.#state.stored.progress;
  }

  /** The memory that storing would free. */
  get unstoredBytes(): number {
    return this.#state.table.committedBytes + bytesOfRuns(this.#state.leaving);
  }

  get unstoredLogBytes(): number {
    return this.#state.unstoredLogBytes;
  }

  get isStored(): boolean {
    return this.#state.progress === this.#state.stored.progress;
  }

  get isCrowded(): boolean {
    return this.#state.stored.runs.length >= RUNS_MAX && this.#state.merging.size > 0;
  }

  commit(progress: Progress, logBytes: number): void {
    this.#state.table.commit();
    this.#state.progress = progress;
    this.#state.unstoredLogBytes += logBytes;
  }

  /** Calls `query` at once with the present runs, oldest first. Their files stay until it has ended. */
  async read<T>(query: (runs: readonly Run[]) => Promise<T>): Promise<T> {
    if (this.#isClosing) throw new Error(`the index ${this.folder.name} is closed`);
    const { stored, leaving, table, damage } = this.#state;
    if (damage !== undefined) throw damage;
    this.folder.retain(stored.runs);
    try {
      return await query([...stored.runs, ...leaving, ...table.runs()]);
    } finally {
      this.folder.release(stored.runs);
    }
  }

  /** Makes the last checkpoint durable. One call at a time. */
  async store(): Promise<void> {
    const state = this.#state;
    const { progress, unstoredLogBytes } = state;
    state.leaving = [...state.leaving, ...state.table.takeCommitted()];
    await this.#rewrite(state, state.leaving, progress, false, {
      next: (written) => ({ progress, runs: [...state.stored.runs, ...written] }),
      done: () => {
        state.leaving = [];
        state.unstoredLogBytes -= unstoredLogBytes;
      },
    });
  }

  /** The runs that should be merged now. Only those behind all running merges are free. */
  dueMerge(): FileRun[] {
    const { stored, merging, damage } = this.#state;
    if (damage !== undefined) return [];
    return runsToMerge(stored.runs.slice(stored.runs.findLastIndex((run) => merging.has(run)) + 1));
  }

  async merge(runs: readonly FileRun[]): Promise<void> {
    const state = this.#state;
    for (const run of runs) state.merging.add(run);
    this.folder.retain(runs);
    try {
      await this.#rewrite(state, runs, state.stored.progress, true, {
        next: (written) => {
          const { progress, runs: all } = state.stored;
          return { progress, runs: all.toSpliced(all.indexOf(runs[0]!), runs.length, ...written) };
        },
        done: () => this.folder.release(runs),
      });
    } catch (error) {
      // The owner learns of it from its next query.
      if (error instanceof DamagedIndex) state.damage = error;
      else throw error;
    } finally {
      for (const run of runs) state.merging.delete(run);
      this.folder.release(runs);
    }
  }

  async clear(): Promise<void> {
    const state = this.#state;
    this.#state = stateOf(NOTHING_STORED);
    await this.#inTurn(() => this.folder.forget());
    this.folder.release(state.stored.runs);
    await this.folder.whenRemoved();
  }

  /** Ends the merges, and refuses further queries. */
  beginClosing(): void {
    this.#isClosing = true;
  }

  /** Writes `runs` into one file, and then the manifest that `next` returns. `done` runs when queries begin to see it. */
  async #rewrite(
    state: State,
    runs: readonly Run[],
    progress: Progress,
    isMerge: boolean,
    change: { next(written: readonly FileRun[]): Stored; done(): void },
  ): Promise<void> {
    const check = (): void => {
      if (state !== this.#state || (isMerge && this.#isClosing)) throw new Abandoned();
    };
    const [oldest] = state.stored.runs;
    const isOldest = oldest === undefined || oldest === runs[0];
    let written: FileRun[] = [];
    try {
      const run = await this.folder.write(runs, { progress, isOldest }, check);
      if (run !== undefined) written = [run];
      await this.#inTurn(async () => {
        check();
        const stored = change.next(written);
        await this.folder.save(stored);
        state.stored = stored;
        change.done();
      });
    } catch (error) {
      this.folder.release(written);
      if (!(error instanceof Abandoned)) throw error;
    }
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    const result = this.#lastChange.then(change);
    this.#lastChange = result.catch(() => {});
    return result;
  }
}
