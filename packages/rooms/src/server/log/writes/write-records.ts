/** The records that a decided write becomes. */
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
import type { Accepted, NewRecord, Write } from './write.ts';
import { SEAL_HEADER, type TopicSeals } from '@odradek/protocol/seal';

export function recordsOf(write: Write, timestampMs: number, seals: TopicSeals): OwnRecord[] {
  const content = write.content!;
  if ('records' in content) return sealed(content.records, timestampMs, seals);
  const { value, headers, mark } = content;
  if (mark !== undefined || headers.some(isNote))
    return sealed([noteOf(write, content)], timestampMs, seals);
  const { room, key, writer, sequence, author } = write;
  const ofWrite = { key: WRITE_HEADER, value: `${writer.id}:${sequence}` };
  const ofSeal = { key: SEAL_HEADER, value: seals.sealOf(room, key, value) };
  const added =
    author === null ? [ofWrite, ofSeal] : [{ key: AUTHOR_HEADER, value: author }, ofWrite, ofSeal];
  return [
    {
      key: keyTextOf(room, key),
      value,
      headers: headers.length === 0 ? added : [...headers, ...added],
      offset: -1,
      timestampMs,
      origin: write,
      usersHeaders: headers,
    },
  ];
}

const isNote = ({ key }: HeaderInput): boolean =>
  key.startsWith(RESERVED_HEADERS) && key !== VERSION_HEADER;

/** What a record tells of its write. */
export interface NamedWrite extends Pick<Write, 'room' | 'key' | 'author' | 'sequence'> {
  readonly writer: { readonly id: string };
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
