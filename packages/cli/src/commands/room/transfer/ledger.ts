/**
 * Finds the records of a file that their rooms have already. A row is known by its key. An event is known by its content,
 * and equal events are counted. The rooms themselves are the memory of earlier imports, so nothing else can be outdated.
 */
import { createHash } from 'node:crypto';
import type { App } from '@odradek/rooms/app';
import { isEvent, type CarriedRecord } from '@odradek/rooms/operator';
import { identityOf } from './as-stored.ts';
import { ScratchFile } from './scratch-file.ts';
import type { Entry } from './spool.ts';

/** A hash table on disk, at most half full. These are the places of a slot's fields. */
const ID_BYTES = 16;
/** Of a row: the digest of its content, and the number and the line of the last entry with its key. */
const [CONTENT, NUMBER, LINE] = [16, 28, 32];
/** Of an event: how many equal ones the room has. Of a row: `SAME` or `DIFFERENT`, if the room has it. */
const FOUND = 36;
const SLOT_BYTES = 40;
const [SAME, DIFFERENT] = [1, 2];

/** A row is 'superseded' by a later line with its key. */
export type Effect = 'added' | 'replaced' | 'unchanged' | 'superseded';

interface Slot {
  readonly position: number;
  readonly bytes: Buffer;
  readonly isUsed: boolean;
}

const digestOf = (fields: readonly unknown[], value: Uint8Array | null = null): Buffer =>
  createHash('sha256')
    .update(JSON.stringify([value === null, fields]))
    .update(value ?? '')
    .digest();

const rowIdOf = ({ room, topic, key }: CarriedRecord): Buffer => digestOf([room, topic, key]);

/** A line without an author or a time is equal to a row with any. */
function contentOf({ author, timestampMs, version, headers, value }: CarriedRecord): Buffer {
  const texts = headers.map((it) => [it.key, it.value && Buffer.from(it.value).toString('hex')]);
  return digestOf([author, timestampMs, version, texts], value).subarray(0, NUMBER - CONTENT);
}

/** The events of a table may get other keys. */
function eventIdOf(event: CarriedRecord): Buffer {
  const { room, topic, key, author, timestampMs } = event;
  const fields = [room, topic, topic.includes('/') ? null : key, author, timestampMs];
  return digestOf(fields, identityOf(event));
}

/** Call `expect` for all entries, then `find` for what their rooms have, and then `effectOf` once for each entry. */
export class Ledger {
  readonly #app: App;
  readonly #slots: number;
  readonly #file = new ScratchFile();

  constructor(app: App, entryCount: number) {
    this.#app = app;
    this.#slots = 2 * entryCount + 1;
  }

  /** Returns the line of an earlier row with the same key. */
  expect({ record, number, line }: Entry): number | undefined {
    const isRow = !isEvent(this.#app, record);
    const id = isRow ? rowIdOf(record) : eventIdOf(record);
    const { position, bytes, isUsed } = this.#slotOf(id);
    const earlier = isRow && isUsed ? bytes.readUInt32LE(LINE) : undefined;
    id.copy(bytes, 0, 0, ID_BYTES);
    if (isRow) contentOf(record).copy(bytes, CONTENT);
    bytes.writeUInt32LE(number, NUMBER);
    bytes.writeUInt32LE(line, LINE);
    this.#file.write(position, bytes);
    return earlier;
  }

  /** `original` is an edited event as it was first written, perhaps by an import of this file. */
  find(record: CarriedRecord, original?: CarriedRecord): void {
    if (!isEvent(this.#app, record)) return this.#findRow(record);
    const versions = original === undefined ? [record] : [original, record];
    for (const each of [
      ...versions,
      ...versions.map((it) => ({ ...it, timestampMs: undefined })),
    ]) {
      const slot = this.#slotOf(eventIdOf(each));
      if (slot.isUsed) return this.#note(slot, slot.bytes.readUInt32LE(FOUND) + 1);
    }
  }

  /** Whether the file would change a row that was passed to `find`. */
  replaces(row: CarriedRecord): boolean {
    return this.#slotOf(rowIdOf(row)).bytes.readUInt32LE(FOUND) === DIFFERENT;
  }

  effectOf({ record, number }: Entry): Effect {
    const isRow = !isEvent(this.#app, record);
    const slot = this.#slotOf(isRow ? rowIdOf(record) : eventIdOf(record));
    const found = slot.bytes.readUInt32LE(FOUND);
    if (isRow && slot.bytes.readUInt32LE(NUMBER) !== number) return 'superseded';
    if (found === 0) return 'added';
    if (isRow) return found === SAME ? 'unchanged' : 'replaced';
    this.#note(slot, found - 1);
    return 'unchanged';
  }

  close(): void {
    this.#file.close();
  }

  #findRow(row: CarriedRecord): void {
    const slot = this.#slotOf(rowIdOf(row));
    if (!slot.isUsed) return;
    const expected = slot.bytes.subarray(CONTENT, NUMBER);
    const isSame = [row.timestampMs, undefined].some((timestampMs) =>
      [...new Set([row.author, null])].some((author) =>
        contentOf({ ...row, author, timestampMs }).equals(expected),
      ),
    );
    this.#note(slot, isSame ? SAME : DIFFERENT);
  }

  #note({ position, bytes }: Slot, found: number): void {
    bytes.writeUInt32LE(found, FOUND);
    this.#file.write(position, bytes);
  }

  /** The slot with this id, or the free one that it would take. */
  #slotOf(id: Buffer): Slot {
    for (let at = id.readUIntLE(0, 6); ; at++) {
      const position = (at % this.#slots) * SLOT_BYTES;
      const bytes = this.#file.read(position, SLOT_BYTES);
      const isUsed = bytes.readUInt32LE(NUMBER) !== 0;
      if (!isUsed || bytes.compare(id, 0, ID_BYTES, 0, ID_BYTES) === 0)
        return { position, bytes, isUsed };
    }
  }
}
