/** A Kafka record, with its room, author and origin taken from its key and headers. */
import type { HeaderInput, RecordInput, RecordWithTexts } from '@odradek/protocol';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import {
  ANEW_HEADER,
  AUTHOR_HEADER,
  FIRST_OFFSET_HEADER,
  PROOF_HEADER,
  MARK_HEADER,
  MORE_HEADER,
  PRODUCER_HEADER,
  RESTORED_HEADER,
  RESULT_HEADER,
  SOURCE_HEADER,
  STREAM_HEADER,
  TABLE_HEADER,
  WRITE_HEADER,
  parseRecordKey,
  recordKeyOf,
  type Mark,
} from '../../records/keys.ts';
import type { Position, RoomRecord } from '../../records/room-record.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import { encodeRecord } from '../../wire/records.ts';
import { SEAL_HEADER, TopicSeals } from '@odradek/protocol/seal';
import { ID_HEADER, REPLACES_HEADER, headerText } from '../../records/changes.ts';
import { headersThatCount, sealScopeOf } from '../../records/passed-headers.ts';

/** Of an encoded record's offset, timestamp and lengths. */
const FIELDS_BYTES = 16;
const NO_KEY = { room: '', key: null };

/** The writers of servers begin with this. Those of pages cannot. */
export const SERVER_WRITER = '.';

/** A page chooses its writer's id, so the id counts only together with the verified user. */
export const writerKeyOf = (author: string | null, writerId: string): string =>
  writerId.startsWith(SERVER_WRITER) ? writerId : `${author}|${writerId}`;

/** Takes a result of `writerKeyOf`. Its beginning says nothing, because a user's id can begin like a server's writer. */
export const isOfPage = (writerKey: string): boolean => writerKey.includes('|');

/** The writer of a server's write with an idempotency key. The store remembers it as it does a page. No page's key is equal. */
export const keyedWriterOf = (key: string): string =>
  `${SERVER_WRITER}|=${encodeURIComponent(key)}`;

/** The writers of servers with peers begin with this. The store remembers their writes, which another owner may repeat. */
export const CALLER_WRITER: string = `${SERVER_WRITER}|~`;

/** The writer of a bridge, by the id of its database. */
export const sourceWriterOf = (id: string): string => `${SERVER_WRITER}|@${id}`;

/** Under these keys the store has the last state of a stream, and a producer's last request. No page's writer has one. */
export const STREAM_STATE_KEY = '\n';
export const producerKeyOf = (author: string | null, id: string): string => `${author}\n${id}\n`;

/** Under these keys it has an event by its position before a restore, and the changes that wait for a writer's events. */
export const firstPositionKeyOf = ({ offset, timestampMs }: Position): string =>
  `\n${offset}@${timestampMs}`;
export const earlyChangesKeyOf = (writerKey: string): string => `${writerKey}\t`;

/** The event of a former position has the sequence 0. A further event that claims the position has this one. */
export const RIVAL_CLAIM = 1;

/** Under this key it has the writes of a writer that were refused because of a restore. */
export const undoneWritesKeyOf = (writerKey: string): string => `${writerKey}\r`;

/** In `REPLACES_HEADER` it stands for the record in front, whose offset was not known yet. */
export const PRECEDING_EVENT = '^';

export interface WriteName {
  /** A result of `writerKeyOf`. */
  readonly writer: string;
  readonly sequence: number;
}

/** Does not check the signature. */
export function parseProof(text: string): WriteName | undefined {
  const parts = /^\w+:(\d{1,15}):(.+\|[\w-]+)$/s.exec(text);
  return parts ? { writer: parts[2]!, sequence: Number(parts[1]) } : undefined;
}

/** What the writes that concern one event take turns by, as those of a row do by its key. */
export const claimOfEvent = (event: WriteName | Position): string =>
  'writer' in event ? `${event.writer}:${event.sequence}` : `${event.offset}@${event.timestampMs}`;

/** Whether a server has confirmed that a resent event has had this position, and so has made that its id. */
export const hasSignedPosition = (event: LogRecord, position: Position): boolean =>
  headerText(event, ID_HEADER) === claimOfEvent(position);

/** What it takes to read the records of a topic. */
export interface TopicFormat {
  readonly hasRows: boolean;
  readonly seals: TopicSeals;
}

export interface StreamProducer {
  readonly id: string;
  readonly epoch: number;
  readonly sequence: number;
}

function parseProducer(text: string): StreamProducer | undefined {
  const parts = /^(\d{1,16}):(\d{1,16}):(.+)$/s.exec(text);
  return parts ? { epoch: Number(parts[1]), sequence: Number(parts[2]), id: parts[3]! } : undefined;
}

export interface GroupNotes {
  /** Whether the next record has to be shown together with this one. */
  hasMore?: boolean;
  /** Whether it has `ANEW_HEADER`. */
  isAnew?: boolean;
  /** JSON. */
  result?: string;
  /** The value of `TABLE_HEADER`. */
  table?: string;
  source?: { readonly writer: string; readonly sequence: number };
}

function parseSource(text: string): GroupNotes['source'] {
  const parts = /^([\w-]+):(\d{1,15})$/.exec(text);
  return parts ? { writer: sourceWriterOf(parts[1]!), sequence: Number(parts[2]) } : undefined;
}

export interface KafkaRecord extends Position {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderInput[];
}

/** A record that this server appends. It gets its offset and its timestamp on the way. */
export type OwnRecord = { offset: number; timestampMs: number } & (KafkaRecord | PlainRecord);

/** A record without a mark or a note of the servers. It brings along what its key and headers say. */
interface PlainRecord extends RecordWithTexts {
  readonly value: Uint8Array | null;
  readonly usersHeaders: readonly HeaderInput[];
  readonly origin: {
    readonly room: string;
    readonly key: string | null;
    readonly author: string | null;
    readonly writer: { readonly key: string };
    readonly sequence: number;
  };
}

export const NO_HEADERS: readonly HeaderInput[] = [];

const NO_TOPIC: TopicFormat = { hasRows: false, seals: new TopicSeals('') };

type RareNotes = Partial<Pick<LogRecord, 'acceptedMs' | 'isSealed' | 'group' | 'firstOffset'>>;

/** What servers know of a row beyond what pages get. Most rows end after the sequence. */
type RowNotes = readonly [writer: string | null, sequence: number, rare?: RareNotes];

interface RowOfRoom {
  readonly room: string;
  readonly row: StoredRow;
}

export class LogRecord implements RoomRecord {
  /** Empty if the record has no key. */
  readonly room: string;
  readonly key: string | null;
  readonly value: Uint8Array | null;
  readonly offset: number;
  readonly timestampMs: number;
  /** When a server first accepted it. That is before `timestampMs` if it was sent again after a restore. */
  readonly acceptedMs: number;
  readonly headers: readonly HeaderInput[] = NO_HEADERS;
  readonly author: string | null = null;
  /** A `Mark`, perhaps of a later version. */
  readonly mark: string | undefined;
  /** A result of `writerKeyOf`. Undefined if a Kafka program has written the record. */
  readonly writer: string | undefined;
  readonly sequence: number = -1;
  /** The value of `STREAM_HEADER`. */
  readonly stream: Uint8Array | undefined;
  readonly producer: StreamProducer | undefined;
  /** Undefined unless it is of a mutation or a bridge. */
  readonly group: GroupNotes | undefined;
  /** Whether it has a seal that fits. */
  readonly isSealed: boolean = true;
  /** The values of `FIRST_OFFSET_HEADER` and `PROOF_HEADER`. Few records have them, and the store's rows lack the proof. */
  declare readonly firstOffset?: number;
  declare readonly proof?: string;
  #encoded: Uint8Array | undefined;

  constructor(
    record: KafkaRecord | OwnRecord | RowOfRoom,
    { hasRows, seals }: TopicFormat = NO_TOPIC,
  ) {
    if ('row' in record) {
      const { record: fields, encoded } = record.row;
      const [writer, sequence, rare] = record.row.notes as RowNotes;
      this.room = record.room;
      this.key = fields.key;
      this.value = fields.value;
      this.offset = fields.offset;
      this.acceptedMs = this.timestampMs = fields.timestampMs;
      this.headers = fields.headers;
      this.author = fields.author;
      this.writer = writer ?? undefined;
      this.sequence = sequence;
      this.#encoded = encoded;
      if (rare !== undefined) Object.assign(this, rare);
      return;
    }
    const { room, key } =
      'origin' in record
        ? record.origin
        : record.key === null
          ? NO_KEY
          : parseRecordKey(record.key);
    this.room = room;
    this.key = hasRows ? (key ?? '') : key;
    this.value = record.value;
    this.offset = record.offset;
    // The ends of an int64 are rounded to numbers that cannot be stored or sent.
    this.acceptedMs = this.timestampMs =
      Math.abs(record.timestampMs) < 2 ** 63 ? record.timestampMs : -1;
    if ('origin' in record) {
      const { origin } = record;
      this.headers = record.usersHeaders;
      this.author = origin.author;
      this.writer = origin.writer.key;
      this.sequence = origin.sequence;
      return;
    }
    let write = '';
    let others: HeaderInput[] | undefined;
    const scope = sealScopeOf(seals, record, room, key);
    this.isSealed = scope === 'record';
    for (const header of headersThatCount(record.headers, scope)) {
      const { key: name, value } = header;
      if (name === AUTHOR_HEADER) this.author = value && utf8Decode(value);
      else if (name === WRITE_HEADER) write = value === null ? '' : utf8Decode(value);
      else if (name === SEAL_HEADER) continue;
      else if (name === MARK_HEADER) this.mark = value === null ? '' : utf8Decode(value);
      else if (name === STREAM_HEADER) this.stream = value ?? undefined;
      else if (name === RESTORED_HEADER)
        this.acceptedMs = (value && Number(utf8Decode(value))) || record.timestampMs;
      else if (name === PRODUCER_HEADER)
        this.producer = parseProducer(value ? utf8Decode(value) : '');
      else if (name === MORE_HEADER) (this.group ??= {}).hasMore = true;
      else if (name === ANEW_HEADER) (this.group ??= {}).isAnew = true;
      else if (name === RESULT_HEADER && value) (this.group ??= {}).result = utf8Decode(value);
      else if (name === SOURCE_HEADER && value)
        (this.group ??= {}).source = parseSource(utf8Decode(value));
      else if (name === TABLE_HEADER && value) (this.group ??= {}).table = utf8Decode(value);
      else if (name === FIRST_OFFSET_HEADER && value) this.firstOffset = Number(utf8Decode(value));
      // A call can have two: that of its events' keys, and then that of its basis.
      else if (name === PROOF_HEADER && value) this.proof = utf8Decode(value) + (this.proof ?? '');
      else if (name === REPLACES_HEADER && value && utf8Decode(value) === PRECEDING_EVENT)
        (others ??= []).push(textHeader(name, `${this.offset - 1}@${this.timestampMs}`));
      else (others ??= []).push(header);
    }
    this.headers = others ?? NO_HEADERS;
    const parts = write === '' ? null : /^([^:]+):(\d{1,15})$/.exec(write);
    if (parts === null) return;
    this.writer = writerKeyOf(this.author, parts[1]!);
    this.sequence = Number(parts[2]);
  }

  /** What its mutation has returned. */
  get result(): unknown {
    try {
      return this.group?.result ? JSON.parse(this.group.result) : undefined;
    } catch {
      // Only a Kafka program can have written that.
      return undefined;
    }
  }

  /** About the length of `encoded`. */
  get sizeBytes(): number {
    let bytes = FIELDS_BYTES + (this.value?.length ?? 0);
    for (const { key, value } of this.headers) bytes += key.length + (value?.length ?? 0);
    return bytes + (this.key?.length ?? 0) + (this.author?.length ?? 0);
  }

  /** A copy with other content. */
  with(content: Partial<RoomRecord & { readonly room: string }>): LogRecord {
    const empty = { offset: 0, timestampMs: 0, key: null, value: null, headers: NO_HEADERS };
    return Object.assign(new LogRecord(empty), this, content);
  }

  /** A tombstone outlives an erasure, so it is stored without its result. */
  toRow(): StoredRow {
    const { writer = null, sequence, acceptedMs, isSealed, group, firstOffset } = this;
    let rare: { -readonly [Name in keyof RareNotes]: RareNotes[Name] } | undefined;
    if (acceptedMs !== this.timestampMs) rare = { acceptedMs };
    if (!isSealed) (rare ??= {}).isSealed = false;
    if (group) (rare ??= {}).group = this.value === null ? { ...group, result: undefined } : group;
    if (Number.isFinite(firstOffset)) (rare ??= {}).firstOffset = firstOffset;
    const notes: RowNotes = rare ? [writer, sequence, rare] : [writer, sequence];
    return { record: this, encoded: this.encoded, notes };
  }

  /** As pages get it. */
  get encoded(): Uint8Array {
    return (this.#encoded ??= encodeRecord(this));
  }
}

export const textHeader = (key: string, text: string): HeaderInput => ({
  key,
  value: utf8Encode(text),
});

export const markHeader = (mark: Mark): HeaderInput => textHeader(MARK_HEADER, mark);

/** A record that belongs to no room, and only takes a place in the log. */
export const emptyMark = (timestampMs: number): RecordInput => ({
  key: recordKeyOf('', ''),
  value: null,
  headers: [markHeader('sequence')],
  timestampMs,
});

/** Whether a batch has nothing but an `emptyMark`. Servers send such a batch without their producer id. */
export const isEmptyMark = (records: readonly KafkaRecord[], format: TopicFormat): boolean =>
  records.length === 1 &&
  records[0]!.value === null &&
  new LogRecord(records[0]!, format).mark === 'sequence';
