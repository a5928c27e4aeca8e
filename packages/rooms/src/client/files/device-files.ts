/** The files of one client. It connects their parts with each other, with the client's front, and with the other tabs. */
import type { WaitOptions } from '@odradek/client';
import { AbortSource } from '@odradek/client/abort-source';
import { messageOf } from '@odradek/ports/errors';
import type { FileRef } from '../../files/reference.ts';
import type { ConnectionStatus } from '../api.ts';
import { RoomError } from '../errors.ts';
import type { FrontContext } from '../front/room.ts';
import { Waiting } from '../front/waiting.ts';
import type { ToFront } from '../link.ts';
import { MemoryStorage } from '../storage/memory-storage.ts';
import type { RoomStorage } from '../storage/storage.ts';
import { Timer } from '../timer.ts';
import { storeDraft, type Attachment } from './attach.ts';
import { BorrowedDrafts } from './borrowed-drafts.ts';
import { Catalog } from './catalog.ts';
import type { FilesContext } from './context.ts';
import { Drafts } from './drafts.ts';
import type { EntryEvent } from './entry.machine.ts';
import {
  closedError,
  discardError,
  evictionError,
  fileError,
  statusOf,
  throwIfAborted,
} from './failures.ts';
import { isUnsent, type Entry, type RoomFile } from './format.ts';
import { RecentChanges, doubtedIn, referredIn, writtenIn } from './hints.ts';
import { countEntries, type DoubtedFiles, type FilesPart, type UnsentFiles } from './hook.ts';
import { Job } from './job.ts';
import { LossCheck } from './loss-check.ts';
import type { BlobLike, FilePorts, News, TabListener, Tabs } from './ports.ts';
import { Reading, type Purpose, type ReadingContext } from './reading.ts';
import { Reserve } from './reserve.ts';
import { Review } from './review.ts';
import { RoomTags } from './room-tags.ts';
import { Space } from './space.ts';
import { StatusWatch } from './status-watch.ts';
import { refuseEarlierFiles } from './takeover.ts';
import { SMALL_BYTES_MAX, Turns } from './turns.ts';
import { UploadList } from './upload-list.ts';
import { Uploader } from './uploader.ts';

const BUDGET_BYTES = 256 * 2 ** 20;
const BUDGET_BYTES_IN_MEMORY = 32 * 2 ** 20;
/** Work that fails so often in a row while the client is online is reported, and still repeated. */
const FAILURES_REPORTED = 5;
/** How long `attach` waits for a first connection to name the user. */
const USER_MS = 30_000;

const alone = ({ onLead }: TabListener): Tabs => ({
  setCandidate: onLead,
  inTurn: (_name, _signal, work) => work(),
  post() {},
  resign() {},
  close() {},
});

export class DeviceFiles implements FilesPart {
  readonly uploads: UploadList;
  readonly space: Space;
  readonly #front: FrontContext;
  readonly #context: ReadingContext;
  readonly #drafts: Drafts;
  readonly #uploader: Uploader;
  readonly #review: Review;
  readonly #lossCheck: LossCheck;
  readonly #changes: RecentChanges;
  /** A storage fails for a moment while the browser clears it. */
  readonly #loading: Job;
  /** By path. */
  readonly #readings = new Map<string, Set<Reading>>();
  readonly #waiting = new Waiting();
  readonly #closed = new AbortSource();
  /** The front's, but 'offline' in a suspended page. */
  #connection: ConnectionStatus['connection'] = 'connecting';
  #isSuspended = false;
  #isLeading = false;

  constructor(front: FrontContext, ports: FilePorts) {
    this.#front = front;
    this.#changes = new RecentChanges(front);
    const context = this.#contextOf(ports);
    const watch = new StatusWatch(context);
    const reserve = ports.sharesQuota ? new Reserve(context) : undefined;
    this.space = new Space(context, ports.storage ? BUDGET_BYTES : BUDGET_BYTES_IN_MEMORY, reserve);
    this.uploads = new UploadList(context);
    this.#drafts = new Drafts(context, watch);
    this.#uploader = new Uploader(context, this.space);
    this.#review = new Review(context, watch, this.space);
    this.#lossCheck = new LossCheck(context, this.#review);
    this.#context = {
      ...context,
      watch,
      space: this.space,
      turns: new Turns(),
      isConnecting: () => this.#connection === 'connecting',
      onPending: ({ ref }) => this.#drafts.findDiscarded([ref.id]),
      uploadOf: ({ path }) => this.uploads.get(path)!,
    };
    this.#loading = new Job(context, {
      step: () => context.catalog.reload().then(() => refuseEarlierFiles(context)),
      onFailure: context.onFailure,
    });
    this.#loading.setRunning(true);
    front.mirror.lanes.listeners.add(() => this.#frontChanged());
    this.#frontChanged();
  }

  async attach(attachment: Attachment): Promise<FileRef> {
    const { clock, user, isConnecting, turns } = this.#context;
    const timer = new Timer(clock);
    timer.set(USER_MS, () => this.#waiting.check());
    const mayGoOn = (): boolean => user() !== undefined || !isConnecting() || !timer.isSet;
    await this.#until(mayGoOn).finally(() => timer.clear());
    const queue = attachment.blob.size > SMALL_BYTES_MAX ? 'attach large' : 'attach small';
    return turns.take(queue, () => storeDraft(this.#context, this.space, attachment));
  }

  beginReading(file: RoomFile, purpose: Purpose, onChange: () => void): Reading {
    const reading = new Reading(this.#context, file, purpose, onChange);
    this.#readings.set(
      file.path,
      (this.#readings.get(file.path) ?? new Set<Reading>()).add(reading),
    );
    this.#review.schedule();
    return reading;
  }

  endReading({ path }: RoomFile, reading: Reading): void {
    reading.close();
    this.#readings.get(path)?.delete(reading);
    if (this.#readings.get(path)?.size === 0) this.#readings.delete(path);
  }

  /** The page has stopped showing a file. */
  noteHidden({ room }: RoomFile): void {
    if (this.#changes.has(room) && !this.#front.isClosed())
      this.#context.tell({ type: 'doubt', room });
  }

  /** Waits while the file is pending or the device is offline. */
  async obtain(
    file: RoomFile,
    purpose: 'read' | 'keep',
    options?: WaitOptions,
  ): Promise<BlobLike | undefined> {
    const reading = this.beginReading(file, purpose, () => this.#waiting.check());
    try {
      let { result } = reading;
      await this.#until(() => {
        const { state, error } = reading.snapshot;
        result = state === 'loading' ? undefined : reading.result;
        if (!result && (state === 'missing' || state === 'failed')) throw error;
        return result !== undefined;
      }, options);
      return result!.blob;
    } finally {
      this.endReading(file, reading);
    }
  }

  async discard({ path }: RoomFile): Promise<boolean> {
    // This waits until the writes of earlier calls are stored.
    await this.#front.publisher.unsent();
    return this.#drafts.discard(path, this.#closed);
  }

  async flush(options?: WaitOptions, room?: string): Promise<void> {
    const { catalog, isOnline, onFailure } = this.#context;
    const entriesIn = (state: Entry['state']): Entry[] =>
      catalog.list((it) => it.state === state && it.room === (room ?? it.room));
    await this.#front.publisher.flush(options);
    await catalog.reload();
    /** Undefined until the server has been asked. */
    let awaited: ReadonlySet<Entry> | undefined;
    const checking = new Job(this.#context, {
      onFailure,
      step: async (signal) => {
        await this.#until(() => isOnline() || entriesIn('draft').length === 0, { signal });
        // This can turn a cached file into a draft.
        await this.#review.confirmOwn(signal, room);
        const asked = [...entriesIn('draft'), ...(isOnline() ? entriesIn('orphaned') : [])];
        const answers = await this.#drafts.check(asked, signal);
        const isDraft = ({ state }: Entry): boolean => state === 'draft';
        awaited = await this.#review.awaitedAmong(asked, answers, isDraft);
        this.#waiting.check();
      },
    });
    checking.setRunning(true);
    const isDone = (): boolean => awaited !== undefined && entriesIn('uploading').length === 0;
    await this.#until(isDone, options).finally(() => checking.setRunning(false));
    this.#drafts.reportAwaited(awaited!);
  }

  verify(isUnheard?: boolean): Promise<DoubtedFiles> {
    return this.#lossCheck.verify(isUnheard);
  }

  hear(message: ToFront): void {
    const { watch, tell } = this.#context;
    if (this.#drafts.size > 0) this.#drafts.written(writtenIn(message));
    if (message.type === 'writes') this.#review.written(() => writtenIn(message));
    this.#lossCheck.hear(message);
    if (this.#connection !== 'online') return;
    if (message.type === 'erased') return this.#review.erased(message.tags, message.delayMs);
    this.#changes.hear(message);
    const room = doubtedIn(message, this.#front);
    if (room !== undefined) tell({ type: 'doubt', room });
    if (message.type !== 'writes' && this.#drafts.size + watch.size === 0) return;
    const ids = referredIn(message, this.#front);
    if (ids.length === 0) return;
    tell({ type: 'referred', ids });
    if (message.type === 'writes') this.#drafts.findDiscarded(ids);
  }

  makeSpace(): void {
    this.space.free().catch(this.#context.report);
  }

  unsent(): UnsentFiles {
    return countEntries(this.#context.catalog.unsent());
  }

  close(): void {
    this.#closed.abort(closedError());
    this.#frontChanged();
    this.#loading.setRunning(false);
    this.#context.tabs.close();
    this.uploads.close();
  }

  #contextOf({
    blobs,
    server,
    joinTabs = alone,
    storage: given = new MemoryStorage(),
  }: FilePorts): FilesContext {
    const { clock, user, files } = this.#front;
    const report = (error: unknown): void =>
      this.#closed.aborted ? undefined : this.#front.report(error);
    const storage: RoomStorage = {
      transact: async (mode, work) => {
        throwIfAborted(this.#closed);
        return given.transact(mode, work);
      },
    };
    const tabs = joinTabs({
      onNews: (news) => this.#receive(news),
      onLead: (isLeading) => this.#setLeading(isLeading),
      onMissed: () => this.#loading.wake(),
      onCleared: () => {
        catalog.mayBeCleared = true;
        this.#loading.wake();
      },
      onSuspended: (isSuspended) => {
        this.#isSuspended = isSuspended;
        this.#frontChanged();
      },
    });
    const catalog = new Catalog({
      ...{ clock, storage },
      post: (news) => tabs.post(news),
      onChange: (path, before, event) => this.#entryChanged(path, before, event),
    });
    return {
      ...{ clock, blobs, server, storage, catalog, tabs, report },
      borrowed: new BorrowedDrafts(this.#front, catalog),
      tags: new RoomTags(this.#front),
      random: files.random,
      outbox: files.outbox,
      user: () => user()?.id,
      isOnline: () => this.#connection === 'online',
      isLeading: () => this.#isLeading,
      hasUnverifiedWrites: () => this.#front.mirror.unverified !== undefined,
      makeRoundTrip: () => this.#makeRoundTrip(),
      tell: (news) => {
        tabs.post(news);
        this.#receive(news);
      },
      onFailure(error, failures) {
        // No token leaves its tab, and another tab may have a better one.
        if (statusOf(error) === 401) tabs.resign();
        const reason = `files wait: ${messageOf(error)}`;
        if (failures === FAILURES_REPORTED)
          report(new RoomError({ errorName: 'Unavailable', reason }));
      },
    };
  }

  #makeRoundTrip(): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const onEnd = (isAnswered: boolean): void =>
        isAnswered ? resolve(true) : reject(new Error('the connection has ended'));
      if (this.#connection !== 'online') onEnd(false);
      else if (!this.#front.roundTrips.begin(onEnd)) resolve(false);
    });
  }

  #until(holds: () => boolean, options?: WaitOptions): Promise<unknown> {
    return this.#waiting.until(() => {
      throwIfAborted(this.#closed);
      return holds() || undefined;
    }, options);
  }

  #frontChanged(): void {
    const connection = this.#isSuspended ? 'offline' : this.#front.status().connection;
    if (connection !== this.#connection) {
      this.#connection = connection;
      this.#context.tags.connectionChanged();
      this.#context.watch.connectionChanged();
      this.#context.tabs.setCandidate(connection === 'online');
      this.#review.restart();
      for (const readings of this.#readings.values()) for (const it of readings) it.restart();
    }
    this.#waiting.check();
  }

  #setLeading(isLeading: boolean): void {
    this.#isLeading = isLeading;
    this.#drafts.leadChanged();
    this.#uploader.job.setRunning(isLeading);
    this.#lossCheck.job.setRunning(isLeading);
    if (isLeading) this.#review.restart();
  }

  #receive(news: News): void {
    const { catalog, watch } = this.#context;
    if (news.type === 'entry')
      catalog.hear(news.path, news.event).catch(() => this.#loading.wake());
    else if (news.type === 'withheld')
      catalog.hear(news.path, undefined, news.isWithheld).catch(() => this.#loading.wake());
    else if (news.type === 'doubt') this.#review.doubt(news.room);
    else if (news.type === 'opened') this.#review.opened(news.path);
    else if (news.type === 'discarded') this.#context.report(discardError(news));
    else if (news.type === 'referred') {
      const ids = new Set(news.ids);
      watch.askAgain(({ ref }, status = 'unknown') => status === 'unknown' && ids.has(ref.id));
      this.#review.referred(ids);
    } else if (news.type === 'progress') {
      this.uploads.update(news.path, news.progress);
      for (const reading of this.#readings.get(news.path) ?? []) reading.progressChanged();
    }
  }

  #entryChanged(path: string, before: Entry | undefined, event: EntryEvent | undefined): void {
    if (this.#closed.aborted) return;
    const { catalog, report } = this.#context;
    const entry = catalog.get(path);
    this.uploads.update(path);
    this.#drafts.entryChanged(path);
    this.#uploader.entryChanged(path);
    this.#review.entryChanged(path, event);
    for (const reading of this.#readings.get(path) ?? []) reading.entryChanged(event);
    this.#waiting.check();
    if (entry?.state === 'failed' && before?.state !== 'failed')
      report(this.uploads.get(path)!.error);
    // A browser does not always announce that it has cleared the storage. The next step of the upload then finds no entry.
    const isLoss =
      event === 'storage.cleared' || event === 'server.awaits' || event === 'upload.refused';
    if (!entry && isUnsent(before!) && isLoss)
      report(fileError(before!, 'StorageCleared', 'the storage was cleared before its upload'));
    const eviction = entry ? undefined : evictionError(before!, event);
    if (eviction) report(eviction);
  }
}
