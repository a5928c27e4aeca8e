/** A write in its lane, and the records that it becomes. */
import { VERSION_HEADER } from '@odradek/client/versions';
import type { HeaderInput } from '@odradek/protocol';
import {
  AUTHOR_HEADER,
  RESERVED_HEADERS,
  WRITE_HEADER,
  keyTextOf,
  parseRecordKey,
  recordKeyOf,
} from '../../../records/keys.ts';
import { NO_HEADERS, markHeader, textHeader, type OwnRecord } from '../log-record.ts';
import type { Accepted, NewRecord, Outcome, Prepared, Refused, Write } from './write.ts';
import { SEAL_HEADER, type TopicSeals } from '@odradek/protocol/seal';

/** A write that was handed to an appender. */
export interface Submitted {
  cancel(): void;
  decideAgain(): void;
}

/** What a write needs of its lane (lane.ts). */
interface OwnLane {
  readonly first: Pending | undefined;
  end(pending: Pending, outcome?: Outcome): void;
  decideAgain(from: Pending): void;
  wake(): void;
}

export class Pending implements Submitted {
  readonly write: Write;
  readonly lane: OwnLane;
  /** Its neighbours in the lane. */
  previous: Pending | undefined;
  next: Pending | undefined;
  /** Whether it has left the lane. */
  hasEnded = false;
  /** What to append. The writes that have it are the first of their lane. */
  content: Accepted | Prepared | undefined;
  /** Set if `content` is a mark that makes this refusal final. */
  refusal: Refused | undefined;
  /** Whether it has been in a batch, which may yet be appended although the write is decided again. */
  wasSent = false;
  /** Set while it is in a batch that later ones may follow before its commit. */
  pipeline: { mayGrow: boolean } | undefined;
  /** Increases whenever a decision becomes void, also one that is still being made. */
  version = 0;
  /** Of the attempts to decide it. */
  failures = 0;

  constructor(write: Write, lane: OwnLane) {
    this.write = write;
    this.lane = lane;
  }

  cancel(): void {
    this.lane.end(this);
  }

  decideAgain(): void {
    this.lane.decideAgain(this);
  }

  undecide(): void {
    this.version++;
    this.content = this.refusal = undefined;
    // Later decisions do not reckon with this record any more, though it may be committed.
    if (this.pipeline !== undefined) this.pipeline.mayGrow = false;
  }

  /** Its records, for a batch. */
  recordsAt(timestampMs: number, seals: TopicSeals): OwnRecord[] {
    const { write } = this;
    const content = this.content!;
    if ('records' in content) return sealed(content.records, timestampMs, seals);
    const { value, headers, mark } = content;
    if (mark !== undefined || headers.some(isNote))
      return sealed([noteOf(write, content)], timestampMs, seals);
    const added = headersOf(write, seals.sealOf(write.room, write.key, value));
    return [
      {
        key: keyTextOf(write.room, write.key),
        value,
        headers: headers.length === 0 ? added : [...headers, ...added],
        offset: -1,
        timestampMs,
        origin: write,
        usersHeaders: headers,
      },
    ];
  }
}

const isNote = ({ key }: HeaderInput): boolean =>
  key.startsWith(RESERVED_HEADERS) && key !== VERSION_HEADER;

/** What a record tells of its write. */
export interface NamedWrite extends Pick<Write, 'room' | 'key' | 'author' | 'sequence'> {
  readonly writer: { readonly id: string };
}

function headersOf(
  { writer, sequence, author }: NamedWrite,
  seal: string,
): { key: string; value: string }[] {
  const ofWrite = { key: WRITE_HEADER, value: `${writer.id}:${sequence}` };
  const ofSeal = { key: SEAL_HEADER, value: seal };
  return author === null
    ? [ofWrite, ofSeal]
    : [{ key: AUTHOR_HEADER, value: author }, ofWrite, ofSeal];
}

/** A record that tells the servers something. They decode it like any other. */
export const noteOf = (write: NamedWrite, { value, headers, mark }: Accepted): NewRecord => ({
  key: recordKeyOf(write.room, mark === undefined ? write.key : ''),
  value,
  headers: [
    ...headers,
    ...(mark === undefined ? [] : [markHeader(mark)]),
    ...(write.author === null ? [] : [textHeader(AUTHOR_HEADER, write.author)]),
    textHeader(WRITE_HEADER, `${write.writer.id}:${write.sequence}`),
  ],
});

const sealed = (
  records: readonly NewRecord[],
  timestampMs: number,
  seals: TopicSeals,
): OwnRecord[] =>
  records.map(({ key = null, value = null, headers = NO_HEADERS }) => {
    const names = parseRecordKey(key!);
    const seal = textHeader(SEAL_HEADER, seals.sealOf(names.room, names.key, value));
    return { key, value, headers: [...headers, seal], offset: -1, timestampMs };
  });
