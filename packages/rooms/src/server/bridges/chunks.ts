/** Divides the changes of a room into chunks, each of which becomes part of one batch, and makes their records. */
import type { HeaderInput } from '@odradek/protocol';
import { CHANGED_ROWS_MAX } from '../../mutations/draft.ts';
import { PROOF_HEADER, SOURCE_HEADER, TABLE_HEADER } from '../../records/keys.ts';
import { tagOfSource } from '../log/followed-rows.ts';
import { sourceWriterOf, textHeader } from '../log/log-record.ts';
import { MORE, recordsOfGroup, type GroupMember } from '../log/writes/record-group.ts';
import type { NewRecord } from '../log/writes/write.ts';
import type { OutsideChange } from './api.ts';

/** Well below the largest batch that a topic of the app takes. */
const CHUNK_BYTES_MAX = 768 * 1024;
/** For the lengths, and the headers of the servers. */
const RECORD_OVERHEAD_BYTES = 220;

/** A database, as records and the store name it. */
export interface Source {
  readonly id: string;
  readonly writer: string;
  /** The value of `tableHeader`. */
  readonly tag: string;
  readonly tableHeader: HeaderInput;
}

export function sourceOf(id: string): Source {
  if (!/^[\w-]+$/.test(id))
    throw new RangeError(`${JSON.stringify(id)} cannot be the id of a database`);
  const tag = tagOfSource(id);
  return { id, writer: sourceWriterOf(id), tag, tableHeader: textHeader(TABLE_HEADER, tag) };
}

/** A call ends its group. */
export function transactionsOf(changes: readonly OutsideChange[]): OutsideChange[][] {
  const groups: OutsideChange[][] = [];
  let last: OutsideChange | undefined;
  for (const change of changes) {
    if (last?.transaction === change.transaction && !last.call) groups.at(-1)!.push(change);
    else groups.push([change]);
    last = change;
  }
  return groups;
}

/** A chunk that leaves a round open has nothing else, so that pages do not wait for it to show earlier ones. */
export function* chunksOf(
  room: string,
  changes: readonly OutsideChange[],
): Generator<OutsideChange[]> {
  for (const chunk of dividedBySize(room, changes)) {
    const open = chunk.at(-1)!.hasMore ? transactionsOf(chunk) : [];
    const whole = open.splice(0, 1 + open.findLastIndex((group) => !group.at(-1)!.hasMore));
    if (open.length === 0 || whole.length === 0) yield chunk;
    else yield* [whole.flat(), open.flat()];
  }
}

/** Only a transaction that is too large for a chunk is divided. */
function* dividedBySize(
  room: string,
  changes: readonly OutsideChange[],
): Generator<OutsideChange[]> {
  let chunk: OutsideChange[] = [];
  let bytes = 0;
  const fits = (count: number, more: number): boolean =>
    chunk.length === 0 ||
    (chunk.length + count <= CHANGED_ROWS_MAX && bytes + more <= CHUNK_BYTES_MAX);
  for (const group of transactionsOf(changes)) {
    const shared = room.length + lengthOf(group.at(-1)!.author);
    const sizes = group.map(({ key, value, author, call }) => {
      const characters = shared + lengthOf(key) + lengthOf(author) + lengthOf(call?.result);
      return RECORD_OVERHEAD_BYTES + 3 * characters + (value?.length ?? 0);
    });
    const total = sizes.reduce((sum, size) => sum + size);
    for (const [at, change] of group.entries()) {
      if (!(at === 0 ? fits(group.length, total) : fits(change.call ? 0 : 1, sizes[at]!))) {
        yield chunk;
        [chunk, bytes] = [[], 0];
      }
      chunk.push(change);
      bytes += sizes[at]!;
    }
  }
  if (chunk.length > 0) yield chunk;
}

const lengthOf = (text: string | null | undefined): number => text?.length ?? 0;

/** If all changes are void, a mark takes their place. */
export function recordsOfChunk(
  { id, tableHeader }: Source,
  room: string,
  chunk: readonly OutsideChange[],
): NewRecord[] {
  const { position, hasMore } = chunk.at(-1)!;
  const ofSource = textHeader(SOURCE_HEADER, `${id}:${position}`);
  const ofEnd = hasMore ? [MORE, ofSource] : [ofSource];
  const groups = transactionsOf(chunk.filter(({ isVoid }) => !isVoid));
  if (groups.length === 0) return recordsOfGroup(room, [], undefined, ofEnd);
  const records: NewRecord[] = [];
  for (const group of groups) {
    const last = group.at(-1)!;
    const rows: GroupMember[] = [];
    for (const { key, value, version, author, isOfTable, isAnew, call } of group)
      if (!call)
        rows.push({
          key,
          value,
          version,
          author,
          isAnew,
          note: isOfTable && value ? tableHeader : undefined,
        });
    const call = last.call && { ...last.call, author: last.author };
    const headers = group === groups.at(-1) ? ofEnd : last.hasMore ? [MORE] : [];
    const proof = call?.proof === undefined ? [] : [textHeader(PROOF_HEADER, call.proof)];
    records.push(...recordsOfGroup(room, rows, call, [...proof, ...headers]));
  }
  return records;
}
