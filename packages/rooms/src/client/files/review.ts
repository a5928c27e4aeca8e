/**
 * A *review* asks the server about the files on the device, whether or not they are shown. It removes the copies that the user
 * may no longer have, and queues the user's own files that a restore has lost. It follows each connect, and each hint at a removal.
 * A cached file is also reviewed whenever it is opened.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { isOwnerOf } from '../../files/identity.ts';
import { STATUS_FILES_MAX } from '../../files/protocol.ts';
import type { FilesContext } from './context.ts';
import { EVENT_OF_STATUS } from './drafts.ts';
import type { EntryEvent } from './entry.machine.ts';
import { throwIfAborted } from './failures.ts';
import { isUnsent, type Entry } from './format.ts';
import { Job, pause } from './job.ts';
import { idsInDatabaseCalls, idsInWrites } from './mentions.ts';
import type { Space } from './space.ts';
import { askStatus, type Answer, type StatusWatch } from './status-watch.ts';

/** A server announces erasures, but not that the user has lost a right in a room that the device has not joined. */
const INTERVAL_MS = 10 * 60_000;
/** The pause after a review grows with its size, which bounds what a busy room costs the server. */
const PAUSE_MS = 1_000;
const PAUSE_MS_PER_FILE = 50;
/** Files that are opened in quick succession share a request. */
const OPENED_PAUSE_MS = 250;
const OPENED_PAUSE_MS_PER_FILE = 10;
/** After a restore, the session needs a moment to send the lost writes again. Until then their files are unknown. */
const RECOVERY_MS = 60_000;
/** An erasure removes records first and their files afterwards. So a doubted room is reviewed a second time. */
const SECOND_LOOK_MS = 15_000;
const DRAFT_MS = 30 * 24 * 3_600_000;

const hadRecord = (entry: Entry): boolean => entry.state !== 'draft' || entry.hadRecord === true;

/** Only the server knows of a record that came and went between two questions, because the outbox forgets the write of a removed record. */
const usedAmong = (entries: readonly Entry[], answers: readonly Answer[]): Set<Entry> =>
  new Set(entries.filter((entry, at) => hadRecord(entry) || answers[at]!.wasUsed));

export class Review {
  readonly #context: FilesContext;
  readonly #watch: StatusWatch;
  readonly #space: Space;
  readonly #job: Job;
  /** Opened files have a job of their own, so that they wait neither for a large review nor for its pause. */
  readonly #openedJob: Job;
  readonly #openedPaths = new Set<string>();
  readonly #doubtedRooms = new Set<string>();
  /** By room, when its next review is due. */
  readonly #secondLooks = new Map<string, number>();
  /** The files that the server has had or awaited during this connection. No restore has come since, unless that is dead. */
  readonly #confirmed = new Set<string>();
  /** When all rooms are due, when the pause ends, and when lost writes have had their time. */
  #allDueMs = Infinity;
  #restedMs = 0;
  #recoveredMs = 0;

  constructor(context: FilesContext, watch: StatusWatch, space: Space) {
    this.#context = context;
    this.#watch = watch;
    this.#space = space;
    this.#job = new Job(context, {
      step: (signal) => this.#step(signal),
      onFailure: context.onFailure,
    });
    this.#openedJob = new Job(context, {
      step: (signal) => this.#reviewOpened(signal),
      onFailure: context.onFailure,
    });
  }

  /** The connection or the leading tab has changed. */
  restart(): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#confirmed.clear();
    this.#allDueMs = nowMs;
    this.#recoveredMs = nowMs + RECOVERY_MS;
    this.#openedPaths.clear();
    this.#openedJob.setRunning(this.#context.isOnline());
    this.#job.setRunning(this.#context.isOnline());
  }

  /** Without a leading tab nothing is noted, because the next one begins with a review of all files. */
  opened(path: string): void {
    if (!this.#context.isLeading()) return;
    this.#openedPaths.add(path);
    this.#openedJob.wake();
  }

  doubt(room: string): void {
    this.#doubtedRooms.add(room);
    this.#secondLooks.set(room, this.#context.clock.monotonicMs() + SECOND_LOOK_MS);
    this.#job.wake();
  }

  /** All tabs get the server's notice. The one that has subscribed may have closed, so an unknown tag can stand for any room. */
  erased(erasedTags: readonly string[], delayMs: number): void {
    const { catalog, clock, tags, isLeading } = this.#context;
    const dueMs = clock.monotonicMs() + delayMs;
    const rooms = erasedTags.flatMap((tag) => tags.roomOf(tag) ?? []);
    if (rooms.length < erasedTags.length && isLeading())
      for (const { room } of catalog.list(() => true)) rooms.push(room);
    for (const room of rooms)
      this.#secondLooks.set(room, Math.min(dueMs, this.#secondLooks.get(room) ?? Infinity));
    this.#job.wake();
  }

  /** The device or this tab has a file now. */
  schedule(): void {
    if (this.#allDueMs < Infinity) return;
    this.#allDueMs = this.#context.clock.monotonicMs() + INTERVAL_MS;
    this.#job.wake();
  }

  entryChanged(path: string, event: EntryEvent | undefined): void {
    const entry = this.#context.catalog.get(path);
    if (entry && (event === 'server.has' || event === 'server.awaits')) this.#confirmed.add(path);
    else if (entry && event === 'reference.lost') this.doubt(entry.room);
    else this.#confirmed.delete(path);
    if (entry) this.schedule();
  }

  /**
   * Queues the user's own files that the server has lost, without waiting for a review. A restore loses the newest files,
   * so it asks no further after a request that finds no loss.
   */
  async confirmOwn(signal: AbortSignalLike, room?: string): Promise<void> {
    const { catalog, isOnline } = this.#context;
    if (!isOnline()) return;
    const entries = this.unconfirmedOwn().filter((it) => it.room === (room ?? it.room));
    for (let hasLoss = true; hasLoss && entries.length > 0;) {
      const newest = entries.splice(-STATUS_FILES_MAX);
      await this.#judge(newest, false, signal);
      hasLoss = newest.some(({ path }) => (catalog.get(path)?.state ?? 'cached') !== 'cached');
    }
  }

  confirmAllOwn(signal: AbortSignalLike): Promise<void> {
    return this.#judge(this.unconfirmedOwn(), false, signal);
  }

  /** The user's own cached files. */
  own(): Entry[] {
    const { catalog, user } = this.#context;
    const owner = user();
    return catalog.list((it) => it.state === 'cached' && (!owner || isOwnerOf(owner, it.ref.id)));
  }

  /** Those of them that the server has not confirmed during this connection. */
  unconfirmedOwn(): Entry[] {
    return this.own().filter(({ path }) => !this.#confirmed.has(path));
  }

  async #reviewOpened(signal: AbortSignalLike): Promise<void> {
    const { catalog, clock, tell } = this.#context;
    const paths = [...this.#openedPaths];
    if (paths.length === 0) return;
    const entries = paths.flatMap((path) => catalog.get(path) ?? []);
    await this.#judge(entries, false, signal);
    for (const path of paths) this.#openedPaths.delete(path);
    // An erasure seldom takes only one file.
    const removed = entries.filter(({ path }) => !catalog.get(path));
    for (const room of new Set(removed.map((it) => it.room))) tell({ type: 'doubt', room });
    await pause(clock, OPENED_PAUSE_MS + entries.length * OPENED_PAUSE_MS_PER_FILE, signal);
  }

  async #step(signal: AbortSignalLike): Promise<number> {
    const { clock } = this.#context;
    const nowMs = clock.monotonicMs();
    const isAllDue = nowMs >= this.#allDueMs;
    for (const [room, dueMs] of this.#secondLooks) {
      if (dueMs > nowMs) continue;
      this.#secondLooks.delete(room);
      this.#doubtedRooms.add(room);
    }
    if (!isAllDue && this.#doubtedRooms.size === 0)
      return Math.min(this.#allDueMs, ...this.#secondLooks.values()) - nowMs;
    if (!isAllDue && nowMs < this.#restedMs) return this.#restedMs - nowMs;
    const rooms = new Set(this.#doubtedRooms);
    this.#doubtedRooms.clear();
    if (isAllDue) this.#allDueMs = Infinity;
    try {
      if (isAllDue) await this.#tidy();
      // No entry tells whether such a body is of an erased file.
      else if (this.#context.isLeading()) await this.#space.removeAbandonedBodies();
      const count = await this.#review(isAllDue ? 'all' : rooms, signal);
      if (count > 0) this.schedule();
      this.#restedMs = clock.monotonicMs() + (count && PAUSE_MS + count * PAUSE_MS_PER_FILE);
      return 0;
    } catch (error) {
      this.#allDueMs = nowMs;
      throw error;
    }
  }

  async #tidy(): Promise<void> {
    await this.#context.catalog.reload();
    if (!this.#context.isLeading()) return;
    if (await this.#space.removeAbandonedBodies()) this.schedule();
    await this.#space.trim();
  }

  /** Each tab asks about what it shows without an entry, and the leading one about the entries. Resolves with their number. */
  async #review(rooms: ReadonlySet<string> | 'all', signal: AbortSignalLike): Promise<number> {
    const isDue = (room: string): boolean => rooms === 'all' || rooms.has(room);
    const { catalog, isLeading } = this.#context;
    this.#watch.askAgain(({ room }, status) => isDue(room) && status === 'ready');
    const entries = isLeading() ? catalog.list(({ room }) => isDue(room)) : [];
    await this.#judge(entries, rooms === 'all', signal);
    return entries.length + this.#watch.size;
  }

  /** Only a full review searches the outbox for the drafts that the server has never awaited. */
  async #judge(entries: readonly Entry[], isFull: boolean, signal: AbortSignalLike): Promise<void> {
    const { catalog } = this.#context;
    const answers = await askStatus(this.#context, entries, signal);
    const ownUnknown: Entry[] = [];
    const awaited = await this.awaitedAmong(entries, answers, ({ state }) => state === 'cached');
    for (const [at, entry] of entries.entries()) {
      const { status } = answers[at]!;
      throwIfAborted(signal);
      if (status === 'ready' || (EVENT_OF_STATUS[status] === 'server.awaits' && isUnsent(entry)))
        this.#confirmed.add(entry.path);
      const isOwn = isOwnerOf(this.#context.user()!, entry.ref.id);
      if (awaited.has(entry)) await catalog.send(entry, 'record.awaited');
      else if (isOwn && status === 'unknown') ownUnknown.push(entry);
      else if (isOwn || EVENT_OF_STATUS[status] !== 'server.awaits')
        await catalog.send(entry, EVENT_OF_STATUS[status]);
    }
    const used = usedAmong(entries, answers);
    const mayChange = (entry: Entry): boolean =>
      this.#hasExpired(entry) || (isUnsent(entry) && (isFull || used.has(entry)));
    const unused = ownUnknown.filter((entry) => mayChange(entry) && this.#isRecovered(entry));
    const waiting = ownUnknown.filter(
      (entry) => hadRecord(entry) && entry.state !== 'orphaned' && !unused.includes(entry),
    );
    await this.#withhold(waiting);
    await this.#removeUnused(unused, signal);
  }

  /**
   * Finds the files of which the room has no trace, but whose rows a database may still deliver. The device has either
   * sent the reference in a call, or has known a record that the log has lost.
   */
  async awaitedAmong(
    entries: readonly Entry[],
    answers: readonly Answer[],
    isCandidate: (entry: Entry) => boolean,
  ): Promise<Set<Entry>> {
    const isUnused = (entry: Entry, at: number): boolean =>
      !!answers[at]!.isUnused && isCandidate(entry);
    if (!entries.some(isUnused)) return new Set();
    const ids = await idsInDatabaseCalls(this.#context.outbox);
    const mayBeDelivered = (entry: Entry, at: number): boolean =>
      !!answers[at]!.mayReturn && hadRecord(entry) && !this.#hasWaitedLong(entry);
    return new Set(
      entries.filter(
        (it, at) => isUnused(it, at) && (ids.has(it.ref.id) || mayBeDelivered(it, at)),
      ),
    );
  }

  /** These files stay in case their records return. Meanwhile, only those of pending and refused writes are shown. */
  async #withhold(entries: readonly Entry[]): Promise<void> {
    if (entries.length === 0) return;
    const { catalog, outbox } = this.#context;
    const written = await idsInWrites(outbox, 'unsent');
    for (const entry of entries) await catalog.setWithheld(entry, !written.has(entry.ref.id));
    // The session may have queued a lost write meanwhile.
    const since = await idsInWrites(outbox, 'unsent');
    this.written(() => [...since]);
  }

  /** Pending writes refer to these files. Their ids are searched only if a file is withheld. */
  written(findIds: () => readonly string[]): void {
    const { catalog, report } = this.#context;
    const withheld = catalog.list((it) => it.isWithheld === true);
    const ids = new Set(withheld.length > 0 ? findIds() : []);
    for (const entry of withheld)
      if (ids.has(entry.ref.id)) catalog.setWithheld(entry, false).catch(report);
  }

  #hasExpired(entry: Entry): boolean {
    return entry.state === 'cached' || this.#hasWaitedLong(entry);
  }

  #hasWaitedLong({ state, usedAtMs }: Entry): boolean {
    return state !== 'cached' && this.#context.clock.wallTimeMs() - usedAtMs >= DRAFT_MS;
  }

  /** Whether no write that a restore has lost can still bring the file's record back. If one can, a review is planned. */
  #isRecovered({ path }: Entry): boolean {
    const { clock } = this.#context;
    if (this.#confirmed.has(path) || clock.monotonicMs() >= this.#recoveredMs) return true;
    this.#allDueMs = Math.min(this.#allDueMs, this.#recoveredMs);
    this.#job.wake();
    return false;
  }

  /** These may be the only copies. The server is asked again after the outbox, so no write can pass between the two unseen. */
  async #removeUnused(entries: readonly Entry[], signal: AbortSignalLike): Promise<void> {
    if (entries.length === 0) return;
    const { catalog, outbox, hasUnverifiedWrites, makeRoundTrip } = this.#context;
    // Otherwise a restored server may have denied the files, while the session knows of no restore.
    await makeRoundTrip();
    const mayReturn = hasUnverifiedWrites();
    const needsAll = mayReturn || !entries.every(hadRecord);
    const everWritten = needsAll ? await idsInWrites(outbox, 'all') : undefined;
    const written = await idsInWrites(outbox, 'unsent');
    const answers = await askStatus(this.#context, entries, signal);
    const used = usedAmong(entries, answers);
    const wasWritten = (entry: Entry): boolean =>
      used.has(entry) || !!everWritten?.has(entry.ref.id);
    const awaited = await this.awaitedAmong(entries, answers, wasWritten);
    for (const [at, entry] of entries.entries()) {
      const { status } = answers[at]!;
      if (status !== 'unknown') await catalog.send(entry, EVENT_OF_STATUS[status]);
      else if (awaited.has(entry) && entry.state === 'cached')
        await catalog.send(entry, 'record.awaited');
      else if (written.has(entry.ref.id) || awaited.has(entry))
        await catalog.setWithheld(entry, false);
      else if (mayReturn && everWritten!.has(entry.ref.id)) await catalog.setWithheld(entry, true);
      else if (this.#hasExpired(entry)) await catalog.send(entry, 'file.unwanted');
      else if (wasWritten(entry)) await catalog.send(entry, 'record.removed');
    }
  }

  /** Records that refer to these files have reached the server. After a restore, it may lack their bytes. */
  referred(ids: ReadonlySet<string>): void {
    const isDoubted = ({ state, ref, path }: Entry): boolean =>
      state === 'cached' && ids.has(ref.id) && !this.#confirmed.has(path);
    for (const { room } of this.#context.catalog.list(isDoubted)) this.doubt(room);
  }
}
