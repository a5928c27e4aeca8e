/**
 * Where a simulated server keeps its store. A change happens at one moment of virtual time, and is answered at a later
 * one. So a kill can come before it or between the two, and a run is the same on every engine.
 */
import { DamagedStore, createMemoryEngine, type Engine, type Table } from '@odradek/rooms/store';
import type { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import type { Scheduler } from '../time/scheduler.ts';

const DELAY_MS = [0.2, 4] as const;

/** Makes an empty storage. Each call of the result opens an engine on it. */
export type NewStorage = () => () => Promise<Engine>;

export const inMemory: NewStorage = () => {
  const engine = createMemoryEngine();
  return async () => engine;
};

export class VirtualStore {
  /** What the latest process has opened, without its buffers. */
  readonly tables = new Map<string, Table>();
  /** So many of the next writes fail. */
  failingWrites = 0;
  /** All writes fail. */
  isFull = false;
  onOpen: (name: string, table: Table) => void = () => {};
  /** An `open` waits for the result, and fails with it. */
  beforeOpen: (name: string) => Promise<void> | undefined = () => undefined;
  /** The open tables whose files were removed. */
  readonly #missing = new Set<Table>();
  readonly #onDamage = new WeakMap<Table, () => void>();
  #hang: { readonly affects: (name: string) => boolean; readonly held: (() => void)[] } | undefined;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  readonly #newStorage: NewStorage;
  #openEngine: ReturnType<NewStorage>;
  #opened: { readonly engine: Engine; readonly process: Process } | undefined;

  constructor(scheduler: Scheduler, random: SeededRandom, newStorage: NewStorage = inMemory) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#newStorage = newStorage;
    this.#openEngine = newStorage();
  }

  /** The next process finds nothing. */
  lose(): void {
    this.#openEngine = this.#newStorage();
  }

  /** The changes of these tables neither fail nor end until the result is called. The removal of tables has the name ''. */
  hang(affects: (name: string) => boolean = () => true): () => void {
    const held: (() => void)[] = [];
    this.#hang = { affects, held };
    return () => {
      this.#hang = undefined;
      for (const begin of held.splice(0)) begin();
    };
  }

  /** Removes the files of the open tables under the running process. It notices when it next uses one. */
  removeFiles(isRemoved: (name: string) => boolean = () => true): void {
    for (const [name, table] of this.tables) if (isRemoved(name)) this.#missing.add(table);
  }

  /** Tells the process of the removed files, as an engine's background check does. Returns false if there are none. */
  reportMissing(): boolean {
    for (const table of this.#missing) this.#onDamage.get(table)!();
    return this.#missing.size > 0;
  }

  mount(process: Process): Engine {
    const engine = async (): Promise<Engine> => {
      if (this.#opened?.process !== process) await this.close();
      return (this.#opened ??= { engine: await this.#openEngine(), process }).engine;
    };
    return {
      open: async (name, onDamage) => {
        await this.beforeOpen(name);
        return this.#paced(process, name, async () => {
          const table = await (await engine()).open(name);
          this.tables.set(name, table);
          this.#onDamage.set(table, () =>
            this.#scheduler.after(0, process, 'store', () => onDamage?.(missingFile())),
          );
          this.onOpen(name, table);
          return this.#tableIn(process, name, table);
        });
      },
      keepOnly: (names) =>
        this.#paced(process, '', async () => {
          for (const name of this.tables.keys())
            if (!names.includes(name)) this.tables.delete(name);
          await (await engine()).keepOnly(names);
        }),
      close: () => this.#paced(process, '', () => this.close()),
    };
  }

  async close(): Promise<void> {
    for (const table of this.tables.values()) if (this.#missing.has(table)) await table.clear();
    this.#missing.clear();
    await this.#opened?.engine.close();
    this.#opened = undefined;
    this.tables.clear();
  }

  #tableIn(process: Process, name: string, table: Table): Table {
    const present = (): Table => {
      if (this.#missing.has(table)) throw missingFile();
      return table;
    };
    return {
      get: (key) => present().get(key),
      scan: (scan) => present().scan(scan),
      write: (puts) =>
        this.#paced(process, name, async () => {
          if (this.isFull) return present().write(failingAfter(puts));
          if (this.failingWrites === 0) return present().write(puts);
          this.failingWrites--;
          return present().write(failingAfter(puts));
        }),
      erase: () => this.#paced(process, name, async () => present().erase()),
      clear: () =>
        this.#paced(process, name, () => {
          this.#missing.delete(table);
          return table.clear();
        }),
    };
  }

  /** A process that has ended gets no events, so it changes nothing. */
  #paced<T>(process: Process, name: string, change: () => Promise<T>): Promise<T> {
    const later = (run: () => void): void =>
      void this.#scheduler.after(this.#random.between(...DELAY_MS), process, 'store', run);
    return new Promise((resolve) => {
      const begin = (): void =>
        later(() => {
          const changed = change();
          this.#scheduler.holdUntil(changed);
          later(() => resolve(changed));
        });
      if (this.#hang?.affects(name)) this.#hang.held.push(begin);
      else begin();
    });
  }
}

const missingFile = (): DamagedStore => new DamagedStore('its simulated file is missing');

/** The engine has to undo what it has taken. */
function* failingAfter<T>(items: Iterable<T>): Generator<T> {
  yield* items;
  throw new Error('the simulated disk is full');
}
