/**
 * Finds the records of a file that their rooms have already. A row is known by its key, and an event by its id. An event
 * whose id the room lacks is known by its content, and equal events are counted. The rooms themselves are the memory of
 * earlier imports, so nothing else can be outdated.
 */
import { hash } from 'node:crypto';
import type { App } from '@odradek/rooms/app';
import { isEvent, type CarriedRecord } from '@odradek/rooms/operator';
import { identityOf } from './as-stored.ts';
import { isOfDocument } from './documents.ts';
import { ScratchFile } from './scratch-file.ts';
import type { Entry, Spool } from './spool.ts';

/** A hash table on disk, at most two thirds full. These are the places of a slot's fields. */
const ID_BYTES = 16;
/** Of a row or an id: the digest of its content, and the number and the line of the last entry that has it. */
const [CONTENT, NUMBER, LINE] = [16, 28, 32];
/** Of an event's content: how many equal events the room has. Of a row or an id: what the room has under it, if anything. */
const FOUND = 36;
const SLOT_BYTES = 40;
const [SAME, DIFFERENT, EDITED] = [1, 2, 3];

/**
 * - superseded: a later line has the same key or id.
 * - kept: the room has the event with another value, because one of the two was edited.
 * - renamed: the event is added, but another event of the room has its id.
 */
export type Effect = 'added' | 'replaced' | 'unchanged' | 'superseded' | 'kept' | 'renamed';

/** An earlier entry with the same key or id. */
export interface Earlier {
  readonly line: number;
  readonly isEqual: boolean;
}

interface Slot {
  readonly position: number;
  readonly bytes: Buffer;
  readonly isUsed: boolean;
}

function digestOf(fields: readonly unknown[], value: Uint8Array | null = null): Buffer {
  const text = JSON.stringify([value === null, fields]);
  return hash(
    'sha256',
    value === null ? text : Buffer.concat([Buffer.from(text), value]),
    'buffer',
  );
}

const rowIdOf = ({ room, topic, key }: CarriedRecord): Buffer => digestOf([room, topic, key]);

/** A line without an author or a time is equal to a row with any. */
function contentOf({ author, timestampMs, version, headers, value }: CarriedRecord): Buffer {
  const texts = headers.map((it) => [it.key, it.value && Buffer.from(it.value).toString('hex')]);
  return digestOf([author, timestampMs, version, texts], value).subarray(0, NUMBER - CONTENT);
}

/** An event of a table may have got another key from an earlier import. */
function eventIdOf(event: CarriedRecord): Buffer {
  const { room, topic, key, author, timestampMs } = event;
  const fields = [room, topic, topic.includes('/') ? null : key, author, timestampMs];
  return digestOf(fields, identityOf(event));
}

/** The id of a table's event is its key. */
const ownIdOf = ({ topic, key, id }: CarriedRecord): string | undefined =>
  topic.includes('/') ? (key ?? undefined) : id;

const slotIdOf = ({ room, topic }: CarriedRecord, id: string): Buffer =>
  digestOf([room, topic, id]);

const eventContentOf = (event: CarriedRecord): Buffer =>
  digestOf([event.key, event.author], identityOf(event)).subarray(0, NUMBER - CONTENT);

/**
 * Call `expect` for all entries, then `find` for what their rooms have, and then `effectOf` once for each entry.
 *
 * Most imports go into empty rooms, or find their events by id. So the contents of events with an id are entered only when a
 * room turns out to have an event that the file does not name.
 */
export class Ledger {
  readonly #app: App;
  readonly #spool: Spool;
  readonly #slots: number;
  readonly #file = new ScratchFile();
  #contentsOfIds: 'none' | 'put off' | 'entered' = 'none';
  #hasCountedContent = false;

  constructor(app: App, spool: Spool) {
    this.#app = app;
    this.#spool = spool;
    // An event with an id can take two slots, and most entries take one.
    this.#slots = 3 * spool.count + 1;
  }

  expect(entry: Entry): Earlier | undefined {
    const { record } = entry;
    if (!isEvent(this.#app, record)) return this.#enter(rowIdOf(record), entry, contentOf(record));
    const id = ownIdOf(record);
    if (id === undefined) return void this.#enter(eventIdOf(record), entry);
    this.#contentsOfIds = 'put off';
    return this.#enter(slotIdOf(record, id), entry, eventContentOf(record));
  }

  /** `original` is an edited event as it was first written, perhaps by an import of this file. */
  find(record: CarriedRecord, original?: CarriedRecord): void {
    if (!isEvent(this.#app, record)) return this.#findRow(record);
    const versions = original === undefined ? [record] : [original, record];
    if (this.#contentsOfIds !== 'none' && this.#findById(record, versions)) return;
    if (this.#contentsOfIds === 'put off') this.#enterContents();
    for (const each of [
      ...versions,
      ...versions.map((it) => ({ ...it, timestampMs: undefined })),
    ]) {
      const slot = this.#slotOf(eventIdOf(each));
      if (!slot.isUsed) continue;
      this.#hasCountedContent = true;
      return this.#note(slot, slot.bytes.readUInt32LE(FOUND) + 1);
    }
  }

  /** Whether the file would change a row that was passed to `find`. */
  replaces(row: CarriedRecord): boolean {
    return this.#slotOf(rowIdOf(row)).bytes.readUInt32LE(FOUND) === DIFFERENT;
  }

  effectOf({ record, number }: Entry): Effect {
    const isRow = !isEvent(this.#app, record);
    const id = isRow ? undefined : ownIdOf(record);
    if (!isRow && id === undefined) return this.#takeEqual(record) ? 'unchanged' : 'added';
    const { bytes } = this.#slotOf(id === undefined ? rowIdOf(record) : slotIdOf(record, id));
    if (bytes.readUInt32LE(NUMBER) !== number) return 'superseded';
    const found = bytes.readUInt32LE(FOUND);
    if (found === SAME) return 'unchanged';
    if (found === 0) return !isRow && this.#takeEqual(record) ? 'unchanged' : 'added';
    if (isRow || record.id === undefined) return 'replaced';
    if (this.#takeEqual(record)) return 'unchanged';
    return found === EDITED || record.editedMs !== undefined ? 'kept' : 'renamed';
  }

  close(): void {
    this.#file.close();
  }

  #enter(id: Buffer, { number, line }: Entry, content?: Buffer): Earlier | undefined {
    const { position, bytes, isUsed } = this.#slotOf(id);
    const earlier =
      isUsed && content
        ? {
            line: bytes.readUInt32LE(LINE),
            isEqual: content.equals(bytes.subarray(CONTENT, NUMBER)),
          }
        : undefined;
    id.copy(bytes, 0, 0, ID_BYTES);
    content?.copy(bytes, CONTENT);
    bytes.writeUInt32LE(number, NUMBER);
    bytes.writeUInt32LE(line, LINE);
    this.#file.write(position, bytes);
    return earlier;
  }

  #enterContents(): void {
    this.#contentsOfIds = 'entered';
    for (const group of this.#spool.groups())
      for (const entry of group)
        if (isEvent(this.#app, entry.record) && ownIdOf(entry.record) !== undefined)
          this.#enter(eventIdOf(entry.record), entry);
  }

  /** Whether the file has this event under its id. */
  #findById(event: CarriedRecord, versions: readonly CarriedRecord[]): boolean {
    const slot = this.#slotOf(slotIdOf(event, ownIdOf(event)!));
    if (!slot.isUsed) return false;
    const expected = slot.bytes.subarray(CONTENT, NUMBER);
    const isSame = versions.some((it) => eventContentOf(it).equals(expected));
    this.#note(slot, isSame ? SAME : event.editedMs === undefined ? DIFFERENT : EDITED);
    return isSame;
  }

  /** Whether the room has an equal event that no earlier entry has taken. */
  #takeEqual(event: CarriedRecord): boolean {
    if (!this.#hasCountedContent) return false;
    const slot = this.#slotOf(eventIdOf(event));
    const count = slot.bytes.readUInt32LE(FOUND);
    if (count > 0) this.#note(slot, count - 1);
    return count > 0;
  }

  #findRow(row: CarriedRecord): void {
    const slot = this.#slotOf(rowIdOf(row));
    if (!slot.isUsed) return;
    // Nothing replaces a part of a document.
    if (isOfDocument(this.#app, row)) return this.#note(slot, SAME);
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
