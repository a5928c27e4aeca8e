/** Describes the unsent files for the app, with the progress that the leading tab has told. */
import { notify } from '@odradek/ports';
import type { Upload } from './api.ts';
import type { FilesContext } from './context.ts';
import { fileError } from './failures.ts';
import { isUnsent, type Entry } from './format.ts';
import type { UploadProgress } from './ports.ts';
import { isOfOtherApp } from './takeover.ts';

export class UploadList {
  readonly listeners = new Set<() => void>();
  readonly #context: FilesContext;
  /** By path. An upload stays the same object until it changes. */
  readonly #uploads = new Map<string, Upload>();
  #isTellingDue = false;

  constructor(context: FilesContext) {
    this.#context = context;
  }

  get(path: string): Upload | undefined {
    return this.#uploads.get(path);
  }

  list(room: string | undefined): Upload[] {
    const entries = this.#context.catalog.unsent().filter((it) => it.room === (room ?? it.room));
    return entries.flatMap(({ path }) => this.#uploads.get(path) ?? []);
  }

  update(path: string, progress: UploadProgress = { offset: 0 }): void {
    const entry = this.#context.catalog.get(path);
    if (entry && isUnsent(entry)) this.#uploads.set(path, this.#describe(entry, progress));
    else if (!this.#uploads.delete(path)) return;
    // The catalog announces all its entries in one turn when it loads.
    if (!this.#isTellingDue) void Promise.resolve().then(() => this.#tell());
    this.#isTellingDue = true;
  }

  close(): void {
    this.#uploads.clear();
    this.#tell();
  }

  #tell(): void {
    this.#isTellingDue = false;
    notify(this.listeners, this.#context.report);
  }

  #describe(entry: Entry, { offset, problem }: UploadProgress): Upload {
    const { errorName = 'Unavailable', reason = problem } = entry.failure ?? {};
    return {
      room: entry.room,
      file: entry.ref,
      state: entry.state as Upload['state'],
      progress: offset / (entry.ref.size || 1),
      error: reason === undefined ? undefined : fileError(entry, errorName, reason),
      retry: () =>
        this.#context.catalog.send(entry, isOfOtherApp(entry) ? 'app.accepted' : 'retry.requested'),
    };
  }
}
