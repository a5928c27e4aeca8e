/**
 * A *review* asks the server about the files on the device, whether or not they are shown. It removes the copies that the user
 * may no longer have, and queues the user's own files that a restore has lost. It follows each connect, and each hint at a removal.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { isOwnerOf } from '../../files/identity.ts';
import type { FilesContext } from './context.ts';
import { EVENT_OF_STATUS } from './drafts.ts';
import { throwIfAborted } from './failures.ts';
import type { Entry } from './format.ts';
import { Job } from './job.ts';
import { idsInWrites } from './mentions.ts';
import type { Space } from './space.ts';
import { askStatus, type StatusWatch } from './status-watch.ts';

/** A server tells a device nothing about the rooms that it has not joined. */
const INTERVAL_MS = 10 * 60_000;
/** The pause after a review grows with its size, which bounds what a busy room costs the server. */
const PAUSE_MS = 1_000;
const PAUSE_MS_PER_FILE = 50;
/** After a restore, the session needs a moment to send the lost writes again. Until then their files are unknown. */
const RECOVERY_MS = 60_000;
/** An erasure removes records first and their files afterwards. So a doubted room is reviewed a second time. */
const SECOND_LOOK_MS = 15_000;
const DRAFT_MS = 30 * 24 * 3_600_000;

export class Review {
  readonly #context: FilesContext;
  readonly #watch: StatusWatch;
  readonly #space: Space;
  readonly #job: Job;
  readonly #doubtedRooms = new Set<string>();
  /** By room, when its second review is due. */
  readonly #secondLooks = new Map<string, number>();
  /** The files that the server has had during this connection. No restore can have come since. */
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
  }

  /** The connection or the leading tab has changed. */
  restart(): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#confirmed.clear();
    this.#allDueMs = nowMs;
    this.#recoveredMs = nowMs + RECOVERY_MS;
    this.#job.setRunning(this.#context.isOnline());
  }

  doubt(room: string): void {
    this.#doubtedRooms.add(room);
    this.#secondLooks.set(room, this.#context.clock.monotonicMs() + SECOND_LOOK_MS);
    this.#job.wake();
  }

  /** The device or this tab has a file now. */
  schedule(): void {
    if (this.#allDueMs < Infinity) return;
    this.#allDueMs = this.#context.clock.monotonicMs() + INTERVAL_MS;
    this.#job.wake();
  }

  entryChanged(path: string, isUploaded: boolean): void {
    if (isUploaded) this.#confirmed.add(path);
    else this.#confirmed.delete(path);
    if (this.#context.catalog.get(path)) this.schedule();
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
      const count = await this.#review((room) => isAllDue || rooms.has(room), signal);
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
  async #review(isDue: (room: string) => boolean, signal: AbortSignalLike): Promise<number> {
    const { catalog, isLeading } = this.#context;
    this.#watch.askAgain(({ room }, status) => isDue(room) && status === 'ready');
    const entries = isLeading() ? catalog.list(({ room }) => isDue(room)) : [];
    const answers = await askStatus(this.#context, entries, signal);
    const ownUnknown: Entry[] = [];
    for (const [at, entry] of entries.entries()) {
      const { status } = answers[at]!;
      throwIfAborted(signal);
      if (status === 'ready') this.#confirmed.add(entry.path);
      const isOwn = isOwnerOf(this.#context.user()!, entry.ref.id);
      if (isOwn && status === 'unknown') ownUnknown.push(entry);
      else if (isOwn || status !== 'pending') await catalog.send(entry, EVENT_OF_STATUS[status]);
    }
    await this.#removeUnused(
      ownUnknown.filter((entry) => this.#hasExpired(entry)),
      signal,
    );
    return entries.length + this.#watch.size;
  }

  #hasExpired({ state, path, usedAtMs }: Entry): boolean {
    const { clock } = this.#context;
    if (state !== 'cached' && clock.wallTimeMs() - usedAtMs < DRAFT_MS) return false;
    if (this.#confirmed.has(path) || clock.monotonicMs() >= this.#recoveredMs) return true;
    this.#allDueMs = Math.min(this.#allDueMs, this.#recoveredMs);
    return false;
  }

  /** These may be the only copies. The server is asked again after the outbox, so no write can pass between the two unseen. */
  async #removeUnused(entries: readonly Entry[], signal: AbortSignalLike): Promise<void> {
    if (entries.length === 0) return;
    const { catalog, outbox } = this.#context;
    const written = await idsInWrites(outbox, 'unsent');
    const answers = await askStatus(this.#context, entries, signal);
    for (const [at, entry] of entries.entries()) {
      const { status } = answers[at]!;
      if (status !== 'unknown') await catalog.send(entry, EVENT_OF_STATUS[status]);
      else if (!written.has(entry.ref.id)) await catalog.send(entry, 'file.unwanted');
    }
  }

  /** Records that refer to these files have reached the server. After a restore, it may lack their bytes. */
  referred(ids: ReadonlySet<string>): void {
    const isDoubted = ({ state, ref, path }: Entry): boolean =>
      state === 'cached' && ids.has(ref.id) && !this.#confirmed.has(path);
    for (const { room } of this.#context.catalog.list(isDoubted)) this.doubt(room);
  }
}
