/** Imports the indexes of earlier versions into empty stores, and removes their files (docs/internals/formats.md). */
import type { Logger } from '@odradek/ports';
import { DamagedStore } from '../engine/port.ts';
import type { PartitionStore } from '../partition-store.ts';
import { StoreRetired } from '../table/buffered-table.ts';
import { isDamage, partsOf, readManifest, readPart } from './index-files.ts';
import type { IndexFiles, Manifest } from './index-files.ts';
import { inheritEntries } from './inherit-entries.ts';

/** The group is the name of the store. Other files are an engine's. */
const FILE = /^([^/]+?)(?:\.sized)?\/(?:manifest|[^/]+\.run)$/;

const STAYS = 'an earlier index of rooms stays until the next start';

/** Whether the log still has what was read up to a checkpoint. */
export type CheckpointTest = (checkpoint: unknown) => Promise<boolean>;

export class OldIndexes {
  readonly #files: IndexFiles;
  readonly #logger: Logger;
  readonly #keepsFiles: boolean;
  #listed: Promise<Map<string, string[]>> | undefined;
  /** Imports take turns, so that few files are open. Never rejects. */
  #importing: Promise<unknown> = Promise.resolve();

  constructor(files: IndexFiles, logger: Logger, keepsFiles: boolean) {
    this.#files = files;
    this.#logger = logger;
    this.#keepsFiles = keepsFiles;
  }

  /** Must have succeeded before a record is applied. After a failure or a kill it goes on where the store is. */
  async importInto(store: PartitionStore, isValid: CheckpointTest): Promise<void> {
    const files = (await this.#list()).get(store.name) ?? [];
    for (const file of store.checkpoint === undefined ? files : []) {
      if (!file.endsWith('/manifest')) continue;
      const manifest = await readManifest(this.#files, file).catch((error) =>
        this.#warn(store, error),
      );
      if (manifest?.checkpoint === undefined) continue;
      const { checkpoint, hashKey } = manifest;
      if (!(await isValid(checkpoint))) {
        this.#logger.warn('an earlier index of rooms does not fit the log, and is dropped', {
          file,
        });
        continue;
      }
      if (store.inheritance === undefined) await store.clear(hashKey);
      store.inheritance ??= { checkpoint, parts: 0, isDamaged: false, writesTo: 0 };
      // Reading creates a file that is missing.
      files.push(...manifest.runs.map((run) => run.file).filter((it) => !files.includes(it)));
      const imported = this.#importing.then(() => this.#import(store, manifest));
      this.#importing = imported.catch(() => {});
      await imported;
      if (await this.#tryWrite(store)) break;
      // The next start imports the files again, or removes them.
      return void (await this.#list()).delete(store.name);
    }
    await this.#remove(store.name);
  }

  async keepOnly(names: readonly string[]): Promise<void> {
    for (const name of (await this.#list()).keys())
      if (!names.includes(name)) await this.#remove(name);
  }

  async #import(store: PartitionStore, manifest: Manifest): Promise<void> {
    const { state } = store;
    const { checkpoint } = store.inheritance!;
    let { parts, isDamaged } = store.inheritance!;
    for (const part of [...partsOf(manifest)].slice(parts)) {
      const words = await readPart(this.#files, part).catch((error) => this.#warn(store, error));
      await state.step(() => words && inheritEntries(state, words));
      isDamaged ||= words === undefined;
      store.inheritance = { checkpoint, parts: ++parts, isDamaged, writesTo: 0 };
      await store.advance(undefined, 0);
    }
    store.inheritance = {
      checkpoint,
      parts,
      isDamaged,
      writesTo: isDamaged ? 0 : checkpoint.nextOffset,
    };
  }

  /** On a full disk the rooms are served all the same. */
  async #tryWrite(store: PartitionStore): Promise<boolean> {
    try {
      await store.write();
    } catch (error) {
      if (error instanceof DamagedStore || error instanceof StoreRetired) throw error;
      this.#logger.warn(STAYS, { store: store.name, error });
      return false;
    }
    this.#logger.info('a store of rooms has imported the earlier index', { store: store.name });
    return true;
  }

  /** Throws other errors than damage. */
  #warn({ name, inheritance }: PartitionStore, error: unknown): undefined {
    if (!isDamage(error)) throw error;
    const message =
      'an earlier index of rooms is damaged: a repeated write may be stored again if its record has left the log';
    if (!inheritance?.isDamaged) this.#logger.warn(message, { store: name, error });
  }

  async #remove(name: string): Promise<void> {
    const listed = await this.#list();
    const files = listed.get(name) ?? [];
    listed.delete(name);
    try {
      if (!this.#keepsFiles) for (const file of files) await this.#files.volume.remove(file);
    } catch (error) {
      this.#logger.warn(STAYS, { store: name, error });
    }
  }

  #list(): Promise<Map<string, string[]>> {
    return (this.#listed ??= this.#files.volume.list('').then(
      (files) => {
        const byStore = new Map<string, string[]>();
        for (const { name } of files) {
          const store = FILE.exec(name)?.[1];
          if (store !== undefined) byStore.set(store, [...(byStore.get(store) ?? []), name]);
        }
        return byStore;
      },
      (error: unknown) => {
        this.#listed = undefined;
        throw error;
      },
    ));
  }
}
