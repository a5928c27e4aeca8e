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
import { EarlierImports, earlierSuffixOf, placeOf } from './earlier-imports.ts';
import { ScratchFile } from './scratch-file.ts';
import type { Entry, Spool } from './spool.ts';
import { hasForeignKey, isOfTable, keySuffixIn, keySuffixOf } from './table-events.ts';

/** A hash table on disk, at most two thirds full. These are the places of a slot's fields. */
const ID_BYTES = 16;
/** Of a row or an id: the digest of its content, and the number and the line of the last entry that has it. */
const [CONTENT, NUMBER, LINE] = [16, 28, 32];
/** Of an event's content: how many equal events the room has. Of a row or an id: what the room has under it, if anything. */
const FOUND = 36;
const SLOT_BYTES = 40;
const HALF_BYTES = (NUMBER - CONTENT) / 2;
const [SAME, DIFFERENT, EDITED] = [1, 2, 3];

/**
 * - superseded: a later line has the same key or id.
 * - kept: the room has the event with another value, because one of the two was edited, or release 0.3.0 read the line differently.
 * - renamed: the event is added, but another event of the room has its id.
 * - doubtful: the room lacks the event, unless it is one that release 0.3.0 has imported and that was edited since.
 * - probably new: as doubtful, but that release seems to have imported another file.
 */
const EFFECTS = [
  'added',
  'replaced',
  'unchanged',
  'superseded',
  'kept',
  'renamed',
  'doubtful',
  'probably new',
] as const;
export type Effect = (typeof EFFECTS)[number];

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

/** An event of a table may have got another ordered key from an earlier import. */
function eventIdOf(event: CarriedRecord): Buffer {
  const { room, topic, key, author, timestampMs } = event;
  const fields = [
    room,
    topic,
    isOfTable(event) && !hasForeignKey(event) ? null : key,
    author,
    timestampMs,
  ];
  return digestOf(fields, identityOf(event));
}

/** The id of a table's event is its key. */
const ownIdOf = (event: CarriedRecord): string | undefined =>
  isOfTable(event) ? (event.key ?? undefined) : event.id;

const slotIdOf = ({ room, topic }: CarriedRecord, id: string): Buffer =>
  digestOf([room, topic, id]);

const suffixIdOf = ({ room, topic }: CarriedRecord, suffix: string): Buffer =>
  digestOf([room, topic, 'suffix', suffix]);

/** Undefined unless release 0.3.0 would have given the event another key. */
function earlierIdOf(event: CarriedRecord): Buffer | undefined {
  const suffix = earlierSuffixOf(event);
  return suffix === undefined ? undefined : digestOf([event.room, event.topic, 'earlier', suffix]);
}

/** Whether an import may have given it a key that ends with `keySuffixOf`. */
const mayHaveGotKey = (event: CarriedRecord): boolean =>
  isOfTable(event) && (event.key === null || hasForeignKey(event));

/** Two digests, of which one must match: release 0.3.0 has stored events with foreign keys without the header of `identityOf`. */
function eventContentOf(event: CarriedRecord): Buffer {
  // Unlike an id or an ordered key, a foreign key says nothing about the time.
  const fields = [event.key, event.author, hasForeignKey(event) ? event.timestampMs : null];
  const identity = identityOf(event);
  const first = digestOf(fields, identity);
  const second = identity === event.value ? first : digestOf(fields, event.value);
  return Buffer.concat([first.subarray(0, HALF_BYTES), second.subarray(0, HALF_BYTES)]);
}

const hasEqualHalf = (a: Buffer, b: Buffer): boolean =>
  [0, HALF_BYTES].some((at) => a.compare(b, at, at + HALF_BYTES, at, at + HALF_BYTES) === 0);

/** A line without a time is equal to an event with any. */
const withAnyTime = (events: readonly CarriedRecord[]): CarriedRecord[] => [
  ...events,
  ...events.map((it) => ({ ...it, timestampMs: undefined })),
];

/**
 * Call `expect` for all entries, then `find` for what their rooms have, and then `effectOf` for each entry, in their order.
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
  #hasEnteredSuffixes = false;
  #hasCountedContent = false;
  #hasEnteredEarlierIds = false;
  #mayHaveDoubts = false;
  readonly #earlierImports = new EarlierImports();
  /** The topics in rooms, as `placeOf` names them, with an event that the file does not have. */
  readonly #withOtherEvents = new Set<string>();
  /** By the number of an entry: its place in `EFFECTS`, from 1 on. A stored event explains only one entry. */
  readonly #effects: Uint8Array;

  constructor(app: App, spool: Spool) {
    this.#app = app;
    this.#spool = spool;
    // An event of a table can take four slots, and most entries take one.
    this.#slots = 6 * spool.count + 1;
    this.#effects = new Uint8Array(spool.count + 1);
  }

  /** Whether an entry may be doubtful. Ask after the last `find`. */
  get mayHaveDoubts(): boolean {
    return this.#mayHaveDoubts;
  }

  expect(entry: Entry): Earlier | undefined {
    const { record } = entry;
    if (!isEvent(this.#app, record)) return this.#enter(rowIdOf(record), entry, contentOf(record));
    if (entry.formerly !== undefined) this.#enter(eventIdOf(entry.formerly), entry);
    const id = ownIdOf(record);
    if (id === undefined) return void this.#enter(eventIdOf(record), entry);
    this.#contentsOfIds = 'put off';
    return this.#enter(slotIdOf(record, id), entry, eventContentOf(record));
  }

  /**
   * `original` is an edited event of a topic as it was first written, perhaps by an import of this file. A table has no
   * originals, and `isOfServer` says that no import has written this version.
   */
  find(record: CarriedRecord, original: CarriedRecord | undefined, isOfServer: boolean): void {
    if (!isEvent(this.#app, record)) return this.#findRow(record);
    const versions = original === undefined ? [record] : [original, record];
    const isInFile = this.#findEvent(record, versions, isOfServer);
    if (!isInFile) this.#withOtherEvents.add(placeOf(record));
    if (!isOfServer) this.#earlierImports.noteUnedited(record, isInFile);
    else if (!isInFile) this.#findByEarlierId(record);
  }

  /** Whether an added event has no id, and so may be another form of an event in its room. Ask after the last `find`. */
  mayBeChangedEvent(record: CarriedRecord): boolean {
    if (!isEvent(this.#app, record) || ownIdOf(record) !== undefined) return false;
    return this.#withOtherEvents.has(placeOf(record));
  }

  /** Whether the file would change a row that was passed to `find`. */
  replaces(row: CarriedRecord): boolean {
    return this.#slotOf(rowIdOf(row)).bytes.readUInt32LE(FOUND) === DIFFERENT;
  }

  effectOf(entry: Entry): Effect {
    this.#effects[entry.number] ||= EFFECTS.indexOf(this.#takeEffect(entry)) + 1;
    return EFFECTS[this.#effects[entry.number]! - 1]!;
  }

  close(): void {
    this.#file.close();
  }

  #takeEffect(entry: Entry): Effect {
    const effect = this.#takeCertainEffect(entry);
    const isLacking = effect === 'added' || effect === 'renamed';
    if (isLacking && entry.formerly && this.#take(eventIdOf(entry.formerly))) return 'kept';
    if (effect !== 'added' || !this.#mayHaveDoubts) return effect;
    const id = isEvent(this.#app, entry.record) ? earlierIdOf(entry.record) : undefined;
    // Any of the lines that the room lacks could be the edited event, so none of them takes it from the others.
    if (id === undefined || this.#slotOf(id).bytes.readUInt32LE(FOUND) === 0) return effect;
    return this.#earlierImports.wereOfOtherFile(entry.record) ? 'probably new' : 'doubtful';
  }

  #takeCertainEffect({ record, number }: Entry): Effect {
    const isRow = !isEvent(this.#app, record);
    const id = isRow ? undefined : ownIdOf(record);
    if (!isRow && id === undefined) return this.#takeEqual(record) ? 'unchanged' : 'added';
    const { bytes } = this.#slotOf(id === undefined ? rowIdOf(record) : slotIdOf(record, id));
    if (bytes.readUInt32LE(NUMBER) !== number) return 'superseded';
    const found = bytes.readUInt32LE(FOUND);
    if (found === SAME) return 'unchanged';
    if (found === 0) return !isRow && this.#takeEqual(record) ? 'unchanged' : 'added';
    if (isRow) return 'replaced';
    if (this.#takeEqual(record)) return 'unchanged';
    return found === EDITED || record.editedMs !== undefined ? 'kept' : 'renamed';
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

  /** Whether the file has this event, perhaps with another value. */
  #findEvent(
    event: CarriedRecord,
    versions: readonly CarriedRecord[],
    isOfServer: boolean,
  ): boolean {
    const byId = this.#contentsOfIds === 'none' ? 0 : this.#findById(event, versions, isOfServer);
    if (byId === SAME || this.#findBySuffix(event)) return true;
    if (this.#contentsOfIds === 'put off') this.#enterContents();
    return withAnyTime(versions).some((it) => this.#count(eventIdOf(it))) || byId === EDITED;
  }

  /** For an event that a server has written and the file does not explain. */
  #findByEarlierId(event: CarriedRecord): void {
    const id = earlierIdOf(event);
    if (id === undefined) return;
    if (!this.#hasEnteredEarlierIds) this.#enterEarlierIds();
    if (this.#count(id)) this.#mayHaveDoubts = true;
  }

  #enterEarlierIds(): void {
    this.#hasEnteredEarlierIds = true;
    for (const group of this.#spool.groups())
      for (const entry of group) {
        const id = isEvent(this.#app, entry.record) ? earlierIdOf(entry.record) : undefined;
        if (id !== undefined) this.#enter(id, entry);
      }
  }

  /** Notes and returns how the event compares with the one that the file has under its id, or 0 if it has none. */
  #findById(event: CarriedRecord, versions: readonly CarriedRecord[], isOfServer: boolean): number {
    const slot = this.#slotOf(slotIdOf(event, ownIdOf(event)!));
    if (!slot.isUsed) return 0;
    const expected = slot.bytes.subarray(CONTENT, NUMBER);
    const isSame = withAnyTime(versions).some((it) => hasEqualHalf(eventContentOf(it), expected));
    // No two events have one ordered key, and a server writes under a foreign key only to edit.
    const isEdited = isOfTable(event)
      ? isOfServer || !hasForeignKey(event)
      : event.editedMs !== undefined;
    const found = isSame ? SAME : isEdited ? EDITED : DIFFERENT;
    this.#note(slot, found);
    return found;
  }

  /** Whether an earlier import has made this event's key for a line of the file. */
  #findBySuffix(event: CarriedRecord): boolean {
    const suffix = keySuffixIn(event);
    if (suffix === undefined) return false;
    if (!this.#hasEnteredSuffixes) this.#enterSuffixes();
    return this.#count(suffixIdOf(event, suffix));
  }

  #enterSuffixes(): void {
    this.#hasEnteredSuffixes = true;
    for (const group of this.#spool.groups())
      for (const entry of group)
        if (isEvent(this.#app, entry.record) && mayHaveGotKey(entry.record))
          this.#enter(suffixIdOf(entry.record, keySuffixOf(entry.record)), entry);
  }

  /** Counts a stored event, if the file has an equal one. */
  #count(id: Buffer): boolean {
    const slot = this.#slotOf(id);
    if (!slot.isUsed) return false;
    this.#hasCountedContent = true;
    this.#note(slot, slot.bytes.readUInt32LE(FOUND) + 1);
    return true;
  }

  /** Whether the room has an equal event that no earlier entry has taken. */
  #takeEqual(event: CarriedRecord): boolean {
    if (!this.#hasCountedContent) return false;
    const mayHaveSuffix = this.#hasEnteredSuffixes && mayHaveGotKey(event);
    if (mayHaveSuffix && this.#take(suffixIdOf(event, keySuffixOf(event)))) return true;
    return this.#take(eventIdOf(event));
  }

  #take(id: Buffer): boolean {
    const slot = this.#slotOf(id);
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
