/** Decides what becomes of drafts and orphans: they are queued when a record refers to them, or the app discards them. */
import type { AbortSignalLike } from '@odradek/ports';
import type { FileStatus } from '../../files/protocol.ts';
import type { FilesContext } from './context.ts';
import type { EntryEvent } from './entry.machine.ts';
import { fileError } from './failures.ts';
import { lacksRecord, type Entry } from './format.ts';
import { idsInDatabaseCalls, idsInWrites } from './mentions.ts';
import { askStatus, type Answer, type Question, type StatusWatch } from './status-watch.ts';

export const EVENT_OF_STATUS: Readonly<Record<FileStatus, EntryEvent>> = {
  ready: 'server.has',
  pending: 'server.awaits',
  lost: 'server.awaits',
  gone: 'file.erased',
  unknown: 'reference.lost',
};

/** It matters only if the app's backend writes a reference that no tab gets. */
const INTERVAL_MS_MAX = 5 * 60_000;
const AWAITS_ROW =
  'flush() does not wait for its upload, because no row refers to it yet. If Postgres has such a row, the upload begins when that reaches the room';

export class Drafts {
  readonly #context: FilesContext;
  readonly #watch: StatusWatch;
  /** By path. Only the leading tab asks. */
  readonly #drafts = new Map<string, Question>();
  /** The paths of the drafts that `reportAwaited` has reported. */
  readonly #reported = new Set<string>();

  constructor(context: FilesContext, watch: StatusWatch) {
    this.#context = context;
    this.#watch = watch;
  }

  get size(): number {
    return this.#drafts.size;
  }

  leadChanged(): void {
    for (const question of this.#drafts.values())
      if (this.#context.isLeading()) this.#watch.ask(question);
      else this.#watch.forget(question);
  }

  entryChanged(path: string): void {
    const { catalog, report } = this.#context;
    const earlier = this.#drafts.get(path);
    if (earlier) this.#watch.forget(earlier);
    this.#drafts.delete(path);
    const entry = catalog.get(path);
    if (!entry || !lacksRecord(entry)) return void this.#reported.delete(path);
    const question: Question = {
      file: entry,
      intervalMsMax: INTERVAL_MS_MAX,
      onAnswer: ({ status }) => void catalog.send(entry, EVENT_OF_STATUS[status]).catch(report),
    };
    this.#drafts.set(path, question);
    if (this.#context.isLeading()) this.#watch.ask(question);
  }

  /** Records refer to these files. All tabs report those that were discarded. */
  findDiscarded(ids: readonly string[]): void {
    const { catalog, tell, report } = this.#context;
    catalog.discards
      .take(new Set(ids))
      .then((discards) => discards.forEach((discard) => tell({ type: 'discarded', ...discard })))
      .catch(report);
  }

  /** Pending writes refer to these files, so an orphan among them is unsent again. */
  written(ids: readonly string[]): void {
    if (ids.length === 0) return;
    const { catalog, report } = this.#context;
    for (const orphan of catalog.list((it) => it.state === 'orphaned' && ids.includes(it.ref.id)))
      catalog.send(orphan, 'reference.written').catch(report);
  }

  /** Asks the server now. Those that are still drafts afterwards had no record. */
  async check(drafts: readonly Entry[], signal: AbortSignalLike): Promise<Answer[]> {
    const answers = await askStatus(this.#context, drafts, signal);
    for (const [at, entry] of drafts.entries())
      await this.#context.catalog.send(entry, EVENT_OF_STATUS[answers[at]!.status]);
    return answers;
  }

  /** A flush ends without these drafts. It cannot wait for their rows, because the database may have none. */
  reportAwaited(drafts: Iterable<Entry>): void {
    for (const draft of drafts) {
      const isDraft = this.#context.catalog.get(draft.path)?.state === 'draft';
      if (!isDraft || this.#reported.has(draft.path)) continue;
      this.#reported.add(draft.path);
      this.#context.report(fileError(draft, 'FileAwaitsRow', AWAITS_ROW));
    }
  }

  /** Resolves with false if the file stays, because a write or a record may need its bytes. */
  async discard(path: string, signal: AbortSignalLike): Promise<boolean> {
    const { catalog } = this.#context;
    await catalog.refresh(path);
    const entry = catalog.get(path);
    if (entry === undefined) return true;
    if (lacksRecord(entry) && (await this.#mayBeNeeded(entry, signal))) return false;
    await catalog.send(entry, 'file.discarded');
    return catalog.get(path) === undefined;
  }

  /** The writes come first: one that is accepted meanwhile then shows in the server's answer. */
  async #mayBeNeeded(draft: Entry, signal: AbortSignalLike): Promise<boolean> {
    const { outbox, catalog } = this.#context;
    if ((await idsInWrites(outbox, 'unsent')).has(draft.ref.id)) return true;
    if (!this.#context.isOnline()) return (await idsInWrites(outbox, 'all')).has(draft.ref.id);
    const [answer] = await this.check([draft], signal);
    if (answer!.isUnused && (await idsInDatabaseCalls(outbox)).has(draft.ref.id)) return true;
    return catalog.get(draft.path)?.state === 'uploading';
  }
}
