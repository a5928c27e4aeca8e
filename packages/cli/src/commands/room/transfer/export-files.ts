/** Writes the files to which exported records refer into a folder. */
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FileError, type FileContents } from '@odradek/rooms/file-contents';
import type { CarriedRecord } from '@odradek/rooms/operator';
import { fileKeyOf, type FileRef } from '@odradek/rooms/operator/files';
import { plural, printMessage } from '../../../output/messages.ts';
import {
  conditionOf,
  describeFile,
  openContents,
  type FilesAccess,
  type FilesOptions,
} from './attached-files.ts';
import { referencesIn } from './file-references.ts';

const REASONS = {
  pending: 'its bytes have not arrived',
  gone: 'it was erased',
  damaged: 'the store has lost or changed its bytes',
};

type Outcome = 'exported' | keyof typeof REASONS;

export class FilesExport {
  readonly #access: FilesAccess;
  readonly #options: FilesOptions;
  readonly #counts = { all: 0, exported: 0, pending: 0, gone: 0, damaged: 0 };
  #contents: FileContents | undefined;
  /** Rooms come one after the other. */
  #seen = { room: '', keys: new Set<string>() };

  constructor(access: FilesAccess, options: FilesOptions) {
    this.#access = access;
    this.#options = options;
  }

  get hasDamage(): boolean {
    return this.#counts.damaged > 0;
  }

  async add(records: readonly CarriedRecord[]): Promise<void> {
    for (const { room, value } of records)
      for (const file of referencesIn(value)) await this.#add(room, file);
  }

  async report(): Promise<void> {
    const { all, exported } = this.#counts;
    const { files: folder } = this.#options;
    if (folder !== undefined)
      await this.#say(`exported ${exported} of ${plural(all, 'file')} to ${folder}`);
    else if (all > 0)
      await this.#say(
        `warning: the records refer to ${plural(all, 'file')}, which this export lacks: pass --files FOLDER`,
      );
  }

  async #add(room: string, file: FileRef): Promise<void> {
    const key = fileKeyOf(file);
    if (this.#seen.room !== room) this.#seen = { room, keys: new Set() };
    if (this.#seen.keys.has(key)) return;
    this.#seen.keys.add(key);
    this.#counts.all++;
    const { files: folder } = this.#options;
    if (folder === undefined) return;
    await mkdir(folder, { recursive: true, mode: 0o750 });
    const outcome = await this.#write(room, file, join(folder, key));
    this.#counts[outcome]++;
    if (outcome !== 'exported')
      await this.#say(`warning: left out ${describeFile(room, file)}: ${REASONS[outcome]}`);
  }

  async #write(room: string, file: FileRef, path: string): Promise<Outcome> {
    this.#contents ??= await openContents(this.#access, { ...this.#options, writes: false });
    const draft = `${path}.draft`;
    try {
      const { status } = await this.#contents.stateOf(room, file);
      if (status !== 'ready') return status;
      if ((await conditionOf(path, file)) === 'whole') return 'exported';
      const body = await this.#contents.read(room, file, undefined, 'lengths');
      if (body === undefined) return 'gone';
      await writeFile(draft, body, { flush: true });
      if ((await conditionOf(draft, file)) !== 'whole') return 'damaged';
      await rename(draft, path);
      return 'exported';
    } catch (error) {
      if (error instanceof FileError && error.problem === 'Gone') return 'gone';
      if (error instanceof FileError && error.problem === 'Damaged') return 'damaged';
      throw error;
    } finally {
      await rm(draft, { force: true });
    }
  }

  #say(text: string): Promise<void> {
    return printMessage(this.#access.world, text);
  }
}
