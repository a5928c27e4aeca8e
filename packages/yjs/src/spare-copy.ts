/**
 * A cleared storage has lost the writes that would bring the document back after a restore. A copy of the whole document
 * takes their place, because the outbox keeps it like any accepted write. Each change is also written by itself, so a
 * copy that fails does not stop the document.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { RefusedWrite, RoomWrite, Rows } from '@odradek/rooms';
import * as Y from 'yjs';
import type { Entries, Entry, PlacedPiece } from './entries.ts';
import { CLAIMS, COPY_MARK, OFFSET_MARK, isOfCopy, placeOf, type Piece } from './format.ts';
import { OVER_QUOTA, type RowWriter, type StoredRow } from './row-writer.ts';
import type { StorageWatch } from './storage-watch.ts';
import type { Fields } from './topic.ts';

/** As Base64, a much larger copy would push its own beginning out of the 16 MiB of kept writes. */
const COPY_BYTES_MAX = 8 * 2 ** 20;
const ATTEMPTS_MAX = 3;
const UNSTORED = 'the storage cannot take it';
/** In this time the rows tell of a deletion. Tabs wait for different times, so that one copy serves them all. */
const PAUSE_MS_MIN = 1000;
const PAUSE_MS_SPREAD = 4000;

/** A copy that is `due` is written with the next change, or when the server has confirmed the user and the document. */
type State = 'kept' | 'due' | 'dueWithChange' | 'abandoned';

export interface SpareCopyParts {
  readonly doc: Y.Doc;
  readonly rows: Rows<Fields>;
  readonly entries: Entries;
  readonly writer: RowWriter;
  readonly clock: Clock;
  readonly storage: StorageWatch;
  /** A positive integer that differs between tabs. */
  readonly random: number;
  /** It is called at most once for each clearing. */
  readonly onNotKept: (reason: string) => void;
}

const isRemovalOfCopy = ({ record: { removed = [] } }: RefusedWrite): boolean =>
  removed.length > 0 && removed.every(isOfCopy);

function offsetOfCopy(name: string): number {
  const [, suffix] = name.split(OFFSET_MARK);
  return suffix === undefined ? Infinity : Number.parseInt(suffix, 10);
}

/** Returns 'sent', 'unstored', 'unknown' or the name of the refusal. */
async function outcomeOf(write: Promise<RoomWrite>): Promise<string> {
  const stored = await write.catch(() => undefined);
  if (stored === undefined) return 'unstored';
  const outcome = await stored.settled().catch(() => undefined);
  return outcome?.state === 'refused' ? outcome.errorName : (outcome?.state ?? 'unknown');
}

export class SpareCopy {
  /** Resolves when the last copy is in the outbox, or has failed. */
  stored: Promise<unknown> = Promise.resolve();
  readonly #parts: SpareCopyParts;
  #state: State;
  #attempts = 0;
  /** The state vector of the document when the storage was cleared. */
  #needed: ReadonlyMap<number, number> | undefined;
  /** Of the copies that this provider has written. */
  #pieces: readonly PlacedPiece[] = [];
  #pause: TimerHandle | undefined;
  /** The latest row of the document that the server is known to have had. */
  #lastStored: StoredRow | undefined;
  /** The offset in the name of the first pending or refused copy that has reached the document. */
  #copiedAt = Infinity;
  /** The pieces of copies that stay in the outbox behind refused changes. */
  #refused: RefusedWrite[] = [];
  /** When refused changes were last written again. A new provider may hear of their copy only after that. */
  #resumedMs = -Infinity;
  /** The ids of the copies and merged states that have lost a piece, until their other pieces are removed. */
  readonly #broken = new Set<string>();
  #hasReported = false;

  constructor(parts: SpareCopyParts) {
    this.#parts = parts;
    this.#state = parts.storage.lacksCopy ? 'dueWithChange' : 'kept';
  }

  get isDue(): boolean {
    return this.#state === 'due' || this.#state === 'dueWithChange';
  }

  /** Whether the document has got an unsent copy of a document that the server has deleted since. */
  get isOfDeleted(): boolean {
    return this.#parts.rows.deletedAt() > this.#copiedAt;
  }

  storageCleared(): void {
    this.#state = 'due';
    this.#attempts = 0;
    this.#hasReported = false;
    this.#needed = Y.decodeStateVector(Y.encodeStateVector(this.#parts.doc));
    this.check(false);
  }

  /** Writes a copy that is due when `mayWrite` has been true throughout a pause. */
  check(mayWrite: boolean): void {
    const { clock, random } = this.#parts;
    if (mayWrite && this.#state === 'due')
      this.#pause ??= clock.setTimeout(
        () => this.write(),
        PAUSE_MS_MIN + (random % PAUSE_MS_SPREAD),
      );
    else if (this.#pause !== undefined) {
      clock.clearTimeout(this.#pause);
      this.#pause = undefined;
    }
  }

  /** Takes the keys of the rows that have changed. */
  noteRows(keys: Iterable<string>): void {
    const { rows } = this.#parts;
    for (const key of keys) {
      const row = rows.get(key);
      if (row === undefined) continue;
      if (rows.isPending(key)) {
        const offsets = Object.keys(row.value).map(offsetOfCopy);
        this.#copiedAt = Math.min(this.#copiedAt, ...offsets);
      } else if (row.timestampMs >= (this.#lastStored?.timestampMs ?? 0))
        this.#lastStored = { offset: row.offset, timestampMs: row.timestampMs };
    }
  }

  /** Looks for the copy of another tab. Only this browser's writes are pending. */
  noteEntries(added: readonly Entry[]): void {
    const needed = this.#needed;
    if (this.#state !== 'due' || needed === undefined) return;
    for (const { pieces, update } of added) {
      if (!pieces.some(({ key, name }) => isOfCopy(name) && this.#parts.rows.isPending(key)))
        continue;
      const clocks = Y.decodeStateVector(Y.encodeStateVectorFromUpdate(update));
      if ([...needed].every(([client, clock]) => (clocks.get(client) ?? 0) >= clock)) this.#keep();
    }
  }

  write(): void {
    const { doc, entries, writer } = this.#parts;
    const update = Y.encodeStateAsUpdate(doc);
    this.#attempts++;
    this.#keep();
    if (update.length > COPY_BYTES_MAX) return this.#abandon('it has more than 8 MiB');
    const replaced = [...entries.complete.values()];
    // Without a claim, providers would see the document twice and merge it.
    const claim = writer.set(CLAIMS, { [writer.id + COPY_MARK]: '' });
    const { pieces, writes } = writer.addCopy(update, this.#lastStored);
    this.#pieces = [...this.#shown(this.#pieces), ...pieces];
    this.stored = Promise.allSettled([claim, ...writes]);
    // If the client has closed, a later merge tidies up.
    this.#finish(claim, writes, pieces, replaced).catch(() => {});
  }

  /**
   * Returns whether a refused write is part of a copy or of a merge, and can go. After refused changes it stays like them, because they
   * depend on it.
   */
  dropsRefused(write: RefusedWrite, hasRefusedChanges: boolean): boolean {
    const name = Object.keys(write.value ?? {}).find(isOfCopy);
    if (name === undefined) return isRemovalOfCopy(write);
    const offset = offsetOfCopy(name);
    if (write.key === CLAIMS || this.#parts.rows.deletedAt() > offset) return true;
    const isOverQuota = write.errorName === OVER_QUOTA;
    const isOwn = this.#pieces.some((piece) => piece.name === name);
    const isOfMerge = offset === Infinity && !isOwn;
    const isOfResumed = !isOfMerge && !isOwn && write.record.timestampMs <= this.#resumedMs;
    if ((hasRefusedChanges || isOfResumed) && !isOverQuota) {
      this.#copiedAt = Math.min(this.#copiedAt, offset);
      if (this.#refused[0]?.isKept() === false) this.#refused = [];
      this.#refused.push(write);
      return false;
    }
    this.#broken.add(placeOf(name).id);
    if (isOfMerge) return true;
    if (isOverQuota) this.#abandon('a quota has no space for it');
    else this.#failed(write.reason);
    return true;
  }

  resumed(): void {
    this.#resumedMs = this.#parts.clock.wallTimeMs();
  }

  /** The storage has failed to take a resumed copy. */
  unstored(pieces: readonly Piece[]): void {
    for (const { name } of pieces) this.#broken.add(placeOf(name).id);
    this.#report(UNSTORED);
    this.#failed(UNSTORED);
  }

  /**
   * Removes the rest of each broken copy, which may be a resumed one or that of an ended tab. Only the rows tell where its
   * pieces are, so they must be loaded.
   */
  removeBroken(): void {
    if (this.#broken.size === 0) return;
    const { rows, writer } = this.#parts;
    const shown = [...rows.getSnapshot().rows].flatMap(([key, { value }]) =>
      Object.entries(value).map(([name, text]) => ({ key, name, text })),
    );
    for (const id of this.#broken) {
      this.#broken.delete(id);
      const pieces = shown.filter(({ name }) => placeOf(name).id === id);
      const names = new Set(pieces.map(({ name }) => name));
      // Another tab may have written the same copy in full. A whole one may have replaced the updates.
      if (pieces.some(({ name }) => names.size < placeOf(name).count))
        writer.removePieces(pieces).catch(() => {});
    }
  }

  /** Removes the copies of a deleted document. If that fails, the next provider sees them, and stops as this one has. */
  withdraw(): void {
    for (const write of this.#refused) write.discard().catch(() => {});
    // A server of release 0.3.0 accepts a copy that was stored offline, even if the document has been deleted meanwhile.
    this.#parts.writer.removePieces(this.#shown(this.#pieces)).catch(() => {});
  }

  #shown(pieces: readonly PlacedPiece[]): PlacedPiece[] {
    return pieces.filter(({ key, name }) => this.#parts.rows.get(key)?.value[name] !== undefined);
  }

  #keep(): void {
    this.#state = 'kept';
    this.#parts.storage.noteCopy();
    this.check(false);
  }

  #failed(reason: string): void {
    if (this.#state !== 'kept') return;
    if (this.#attempts >= ATTEMPTS_MAX) return this.#abandon(reason);
    this.#state = 'dueWithChange';
    this.#parts.storage.forgetCopy();
  }

  #abandon(reason: string): void {
    this.#state = 'abandoned';
    this.#report(reason);
  }

  #report(reason: string): void {
    if (this.#hasReported) return;
    this.#hasReported = true;
    this.#parts.onNotKept(reason);
  }

  /** Like a merge, a whole copy replaces the entries. A part of one would take up the quota for good. */
  async #finish(
    claim: Promise<RoomWrite>,
    writes: readonly Promise<RoomWrite>[],
    pieces: readonly PlacedPiece[],
    replaced: readonly Entry[],
  ): Promise<void> {
    const { writer } = this.#parts;
    const [ofClaim, ...outcomes] = await Promise.all([claim, ...writes].map(outcomeOf));
    const isUnstored = outcomes.includes('unstored');
    if (isUnstored) {
      // The next attempt needs an edit, which may never come.
      this.#report(UNSTORED);
      this.#failed(UNSTORED);
    }
    if (outcomes.every((outcome) => outcome === 'sent'))
      await writer.removePieces(this.#shown(replaced.flatMap((entry) => entry.pieces)));
    else if (isUnstored || outcomes.includes(OVER_QUOTA))
      await writer.removePieces(pieces.filter((_, at) => outcomes[at] === 'sent'));
    if (ofClaim === 'sent') await writer.unset(CLAIMS, [writer.id + COPY_MARK]);
  }
}
