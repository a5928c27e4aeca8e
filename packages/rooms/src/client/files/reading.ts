/**
 * One use of a file in a tab. Its state is derived: each step looks at the file's entry, at the connection and at the server's
 * last answer, and does what is missing. A change of any of them begins a new step.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { RoomError } from '../errors.ts';
import type { FileSnapshot, FileState, Upload } from './api.ts';
import { readParts, safeBlobOf, safeUrlOf } from './content.ts';
import type { FilesContext } from './context.ts';
import { Download } from './download.ts';
import { EVENT_OF_STATUS } from './drafts.ts';
import type { EntryEvent } from './entry.machine.ts';
import { fileError, hasName, statusOf, storageError, throwIfAborted } from './failures.ts';
import { isUnsent, type Entry, type RoomFile } from './format.ts';
import { Job } from './job.ts';
import type { BlobLike } from './ports.ts';
import type { Space } from './space.ts';
import type { Answer, Question, StatusWatch } from './status-watch.ts';
import { SMALL_BYTES_MAX, type Turns } from './turns.ts';

/**
 * - show: a URL of bytes on the device.
 * - stream: the same if the device has the file, and otherwise the server's URL.
 * - read: a blob.
 * - keep: an entry that is never evicted.
 */
export type Purpose = 'show' | 'stream' | 'read' | 'keep';

export interface ReadingContext extends FilesContext {
  readonly space: Space;
  readonly watch: StatusWatch;
  readonly turns: Turns;
  /** Whether the first attempt to connect is under way. */
  isConnecting(): boolean;
  uploadOf(entry: Entry): Upload;
  /** The server awaits a file that the device does not have. */
  onPending(file: RoomFile): void;
}

export const LOADING: FileSnapshot = {
  state: 'loading',
  url: undefined,
  progress: undefined,
  error: undefined,
};

/** An object at the edge can sleep in between. */
const INTERVAL_MS_MAX = 30_000;
/** A ticket is replaced after this part of its life. */
const TICKET_SHARE = 0.9;
const TICKET_MS_MIN = 1_000;
const REFUSALS = new Set<number | undefined>([401, 403, 404, 410]);
/** For failures that are not the network's, such as bytes that do not fit the hash. */
const ATTEMPTS_MAX = 3;

/** There are three, which leaves the page some of its six connections. A file has the same queue in all tabs. */
const queueOf = ({ ref }: RoomFile): string =>
  ref.size > SMALL_BYTES_MAX ? 'large' : `small ${Number.parseInt(ref.id.slice(-1), 16) % 2}`;

export class Reading {
  snapshot = LOADING;
  /** Set once the purpose is served. */
  result: { readonly blob?: BlobLike; readonly url?: string | undefined } | undefined;
  readonly #context: ReadingContext;
  readonly #file: RoomFile;
  readonly #purpose: Purpose;
  readonly #onChange: () => void;
  readonly #job: Job;
  /** The server is asked only while the device has no entry, or withholds it. */
  #question: Question | undefined;
  #answer: (Answer & { readonly renewAtMs: number }) | undefined;
  #download: Download | undefined;
  /** When the ticket was last known to work. */
  #triedAtMs = 0;

  constructor(context: ReadingContext, file: RoomFile, purpose: Purpose, onChange: () => void) {
    this.#context = context;
    this.#file = file;
    this.#purpose = purpose;
    this.#onChange = onChange;
    this.#job = new Job(context, {
      step: (signal) => this.#step(signal),
      onFailure: (error, failures) => this.#failed(error, failures),
    });
    this.restart();
  }

  restart(): void {
    this.#job.setRunning(true);
  }

  entryChanged(event: EntryEvent | undefined): void {
    this.restart();
    // What is shown stays when the cache evicts it.
    if (this.#context.catalog.get(this.#file.path) || event === 'space.needed') return;
    this.#dropResult();
    this.#tell('loading');
  }

  progressChanged(): void {
    const entry = this.#context.catalog.get(this.#file.path);
    if (entry && isUnsent(entry) && this.result) this.#tellEntry(entry);
  }

  /** A ticket ends with its token. If only the app's `authenticate` knows when that is, it ends earlier than it was said to. */
  renewTicket(): void {
    if (!this.#answer?.ticket) return;
    this.#answer = { ...this.#answer, renewAtMs: 0 };
    this.restart();
  }

  close(): void {
    this.#job.setRunning(false);
    this.#stopAsking();
    this.#dropDownload();
    this.#dropResult();
  }

  async #step(signal: AbortSignalLike): Promise<number | void> {
    const { catalog, isOnline } = this.#context;
    await this.#stored(catalog.loaded());
    throwIfAborted(signal);
    const entry = catalog.get(this.#file.path);
    if (entry?.state === 'orphaned') return this.#miss('FileUnknown', 'its record was removed');
    if (entry?.isWithheld) return this.#stored(this.#awaitRecord(entry));
    if (entry) return this.#stored(this.#open(entry, signal));
    if (this.#question === undefined) this.#ask();
    const status = this.#answer?.status;
    if (status === 'gone') return this.#miss('FileGone', 'it was erased');
    if (status === 'unknown') return this.#miss('FileUnknown', 'no visible record refers to it');
    if (this.result) return this.#tell('ready');
    if (status === 'lost') return this.#miss('FileLost', 'it was removed, or not uploaded in time');
    // A video keeps its URL while the connection is away, or it would begin again.
    if (status === 'ready' && this.#purpose === 'stream') return this.#stream(signal);
    if (!isOnline()) return this.#tell(this.#context.isConnecting() ? 'loading' : 'offline');
    if (status !== 'ready') return this.#tell(status ?? 'loading');
    if (this.snapshot.state !== 'loading') this.#tell('loading');
    const { turns, tabs } = this.#context;
    const queue = `download ${queueOf(this.#file)}`;
    return turns.take(queue, () => tabs.inTurn(queue, signal, () => this.#fetch(signal)));
  }

  /** The file is not yet missing, because a write that a restore has lost may be sent again at any moment. */
  async #awaitRecord(entry: Entry): Promise<void> {
    const { catalog, isOnline, isConnecting } = this.#context;
    this.#dropResult();
    if (this.#question === undefined) this.#ask();
    this.#tell(isOnline() || isConnecting() ? 'loading' : 'offline');
    const status = this.#answer?.status ?? 'unknown';
    if (status !== 'unknown') await catalog.send(entry, EVENT_OF_STATUS[status]);
  }

  async #open(entry: Entry, signal: AbortSignalLike): Promise<void> {
    const { catalog, clock, turns, tell } = this.#context;
    if (entry.state === 'cached' && !this.result && !this.#answer)
      tell({ type: 'opened', path: entry.path });
    this.#stopAsking();
    this.#dropDownload();
    if (this.result) return this.#tellEntry(entry);
    if (this.#purpose === 'keep') {
      await catalog.change(entry.path, 'strict', (it) => it && { ...it, isKept: true });
      throwIfAborted(signal);
      this.result = {};
      return this.#tellEntry(entry);
    }
    try {
      await turns.take(`read ${queueOf(entry)}`, async () => {
        throwIfAborted(signal);
        await this.#adopt(await readParts(this.#context, entry), signal);
      });
    } catch (error) {
      const isReplaceable = hasName(error, 'FileDamaged') && entry.state === 'cached';
      await (isReplaceable ? catalog.send(entry, 'file.unwanted') : catalog.refresh(entry.path));
      throw error;
    }
    const usedAtMs = clock.wallTimeMs();
    // A full device cannot note the use, and still shows the file.
    catalog.change(entry.path, 'relaxed', (it) => it && { ...it, usedAtMs }).catch(() => {});
    return this.#tellEntry(entry);
  }

  async #fetch(signal: AbortSignalLike): Promise<void> {
    const { catalog, space } = this.#context;
    const isKept = this.#purpose === 'keep';
    throwIfAborted(signal);
    // If another tab has stored the file meanwhile, this aborts the step.
    await catalog.refresh(this.#file.path);
    throwIfAborted(signal);
    this.#download ??= new Download(this.#context, space, this.#file, isKept);
    const download = this.#download;
    const parts = await download.fetch(signal, (share) => {
      if (!signal.aborted) this.#tell('loading', { progress: Math.floor(share * 100) / 100 });
    });
    throwIfAborted(signal);
    if (!isKept) await this.#adopt(parts, signal);
    this.#download = undefined;
    if (this.#purpose === 'show') this.#tell('ready');
    await download.store();
    if (this.#answer && this.#answer.status !== 'ready')
      this.#context.tell({ type: 'doubt', room: this.#file.room });
    this.#job.wake();
  }

  async #adopt(parts: readonly BlobLike[], signal: AbortSignalLike): Promise<void> {
    const { blobs } = this.#context;
    const { ref } = this.#file;
    const blob = safeBlobOf(blobs, parts, ref);
    const url = this.#purpose === 'read' ? undefined : await safeUrlOf(blobs, blob, ref);
    if (signal.aborted && url) blobs.revoke(url);
    throwIfAborted(signal);
    this.result = { blob, url };
  }

  async #stream(signal: AbortSignalLike): Promise<number | void> {
    const { server, clock, watch, isOnline } = this.#context;
    const { ticket, renewAtMs } = this.#answer!;
    const leftMs = renewAtMs - clock.wallTimeMs();
    if (leftMs <= 0) return watch.ask(this.#question!);
    this.#tell('ready', { url: server.streamUrlOf(this.#file, ticket?.text) });
    if (ticket?.checkMs === undefined || !isOnline()) return leftMs;
    const dueInMs = this.#triedAtMs + Math.max(TICKET_MS_MIN, ticket.checkMs) - clock.wallTimeMs();
    if (dueInMs > 0) return Math.min(leftMs, dueInMs);
    // Any other failure says nothing about the ticket, and a new URL would make a video begin again.
    const isRefused = await server.tryTicket(this.#file, ticket.text, signal).then(
      () => false,
      (error: unknown) => REFUSALS.has(statusOf(error)),
    );
    throwIfAborted(signal);
    this.#triedAtMs = clock.wallTimeMs();
    if (isRefused) this.renewTicket();
    return 0;
  }

  #ask(): void {
    this.#question = {
      file: this.#file,
      wantsTicket: this.#purpose === 'stream' && this.#context.server.needsTickets,
      intervalMsMax: INTERVAL_MS_MAX,
      onAnswer: (answer) => {
        const nowMs = this.#context.clock.wallTimeMs();
        if (answer.status === this.#answer?.status && nowMs < this.#answer.renewAtMs) return;
        const validMs = Math.max(TICKET_MS_MIN, answer.ticket?.validMs ?? Infinity);
        this.#answer = { ...answer, renewAtMs: nowMs + validMs * TICKET_SHARE };
        this.#triedAtMs = nowMs;
        if (answer.status === 'pending' || answer.status === 'lost')
          this.#context.onPending(this.#file);
        this.restart();
      },
      onProblem: (error) => (this.#answer || this.result ? undefined : this.#tellProblem(error)),
    };
    this.#context.watch.ask(this.#question);
  }

  #failed(error: unknown, failures: number): void {
    // The file may have been erased since the last answer, or lost by a restore.
    if (statusOf(error) && this.#question) this.#context.watch.ask(this.#question);
    if (!(error instanceof RoomError)) {
      this.#context.onFailure(error, failures);
      return this.#tellProblem(error);
    }
    this.#dropDownload();
    if (failures < ATTEMPTS_MAX && error.errorName !== 'DeviceFull')
      return this.#tell('loading', { error });
    this.#job.setRunning(false);
    if (this.#purpose === 'show' || this.#purpose === 'stream') this.#context.report(error);
    return this.#tell('failed', { error });
  }

  #stored(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => Promise.reject(storageError(error, this.#file.room)));
  }

  #miss(errorName: string, reason: string): void {
    this.#dropDownload();
    this.#dropResult();
    if (!hasName(this.snapshot.error, errorName))
      this.#tell('missing', { error: fileError(this.#file, errorName, reason) });
  }

  #stopAsking(): void {
    if (this.#question) this.#context.watch.forget(this.#question);
    this.#question = undefined;
    this.#answer = undefined;
  }

  #dropDownload(): void {
    this.#download?.abandon();
    this.#download = undefined;
  }

  #dropResult(): void {
    if (this.result?.url) this.#context.blobs.revoke(this.result.url);
    this.result = undefined;
  }

  #tellEntry(entry: Entry): void {
    if (entry.state === 'cached') return this.#tell('ready');
    const { progress, error } = this.#context.uploadOf(entry);
    return this.#tell(entry.state === 'failed' ? 'failed' : 'uploading', { progress, error });
  }

  #tellProblem(problem: unknown): void {
    const error = fileError(this.#file, 'Unavailable', messageOf(problem));
    this.#tell('loading', { progress: this.snapshot.progress, error });
  }

  #tell(state: FileState, details?: Partial<FileSnapshot>): void {
    const next = { ...LOADING, state, url: this.result?.url, ...details };
    const fields = Object.keys(next) as (keyof FileSnapshot)[];
    if (fields.every((field) => next[field] === this.snapshot[field])) return;
    this.snapshot = next;
    this.#onChange();
  }
}
