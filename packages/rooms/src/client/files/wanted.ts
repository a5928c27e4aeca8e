/**
 * Fetches a kept file again when the user can read it again. The device drops its copy as soon as the server calls it unknown, but
 * that may be for a while only, as during a rollback of the app.
 */
import type { AbortSignalLike } from '@odradek/ports';
import type { FilesContext } from './context.ts';
import { fileError, hasName } from './failures.ts';
import { WANTED, type WantedFile } from './format.ts';
import { askStatus } from './status-watch.ts';

const WANTED_MS = 30 * 24 * 3_600_000;

export class Wanted {
  readonly #context: FilesContext;
  readonly #keep: (file: WantedFile) => Promise<unknown>;
  /** Their paths. */
  readonly #fetching = new Set<string>();

  constructor(context: FilesContext, keep: (file: WantedFile) => Promise<unknown>) {
    this.#context = context;
    this.#keep = keep;
  }

  /** Resolves with the number of files that it has asked about. It does not wait for downloads. */
  async review(isDue: (room: string) => boolean, signal: AbortSignalLike): Promise<number> {
    const { storage, clock, report } = this.#context;
    const all = (await storage.transact('read', (it) => it.list(WANTED))) as WantedFile[];
    const files = all.filter(({ room }) => isDue(room));
    const answers = await askStatus(this.#context, files, signal);
    for (const [at, file] of files.entries()) {
      const { status } = answers[at]!;
      if (status === 'ready') this.#fetch(file).catch(report);
      else if (status === 'gone') await this.forget(file.path);
      else if (clock.wallTimeMs() >= file.sinceMs + WANTED_MS && (await this.forget(file.path)))
        report(fileError(file, 'FileEvicted', 'it was kept, but could not be read for 30 days'));
    }
    return files.length;
  }

  /** Resolves with whether the file was wanted. */
  forget(path: string): Promise<boolean> {
    return this.#context.storage.transact('strict', async (transaction) => {
      if ((await transaction.get(WANTED, path)) === undefined) return false;
      transaction.delete(WANTED, path);
      return true;
    });
  }

  async #fetch(file: WantedFile): Promise<void> {
    const { catalog } = this.#context;
    const { path } = file;
    if (this.#fetching.has(path)) return;
    this.#fetching.add(path);
    try {
      await this.#keep(file);
      const isDiscarded = !(await this.forget(path));
      if (isDiscarded) await catalog.change(path, 'strict', (it) => it && { ...it, isKept: false });
    } catch (error) {
      if (!hasName(error, 'FileUnknown') && !hasName(error, 'FileGone')) throw error;
    } finally {
      this.#fetching.delete(path);
    }
  }
}
