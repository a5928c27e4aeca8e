/** The records of one mutation, or of one transaction of a database. Pages show them together. */
import { withVersion } from '@odradek/client/versions';
import type { HeaderInput } from '@odradek/protocol';
import {
  ANEW_HEADER,
  AUTHOR_HEADER,
  MORE_HEADER,
  RESTORED_HEADER,
  RESULT_HEADER,
  WRITE_HEADER,
  recordKeyOf,
} from '../../../records/keys.ts';
import { markHeader, textHeader } from '../log-record.ts';
import type { NewRecord } from './write.ts';

export interface GroupMember {
  readonly key: string | null;
  readonly value: Uint8Array | null;
  readonly version: number;
  readonly author: string | null;
  /** Set if its call was lost in a restore. */
  readonly acceptedMs?: number;
  /** One record stands for the deletion of a row, and for a new row with its key. */
  readonly isAnew?: boolean | undefined;
  /** A further header. */
  readonly note?: HeaderInput | undefined;
}

/** The call that has made the changes. */
export interface GroupCall {
  readonly writer: string;
  readonly sequence: number;
  readonly author: string | null;
  /** JSON. */
  readonly result: string | undefined;
}

export const MORE: HeaderInput = { key: MORE_HEADER, value: null };
const ANEW: HeaderInput = { key: ANEW_HEADER, value: null };

/** A call that has changed nothing leaves a mark. `last` is added to the headers of the last record. */
export function recordsOfGroup(
  room: string,
  members: readonly GroupMember[],
  call: GroupCall | undefined,
  last: readonly HeaderInput[] = [],
): NewRecord[] {
  const ofCall = call ? [textHeader(WRITE_HEADER, `${call.writer}:${call.sequence}`)] : [];
  // An empty one still tells an erasure that a mutation has written the rows.
  const ofResult = call ? [textHeader(RESULT_HEADER, call.result ?? '')] : [];
  const headersOf = (author: string | null, isLast: boolean): HeaderInput[] => [
    ...(author === null ? [] : [textHeader(AUTHOR_HEADER, author)]),
    ...ofCall,
    ...(isLast ? [...ofResult, ...last] : [MORE]),
  ];
  if (members.length === 0) {
    const headers = [markHeader('called'), ...headersOf(call?.author ?? null, true)];
    return [{ key: recordKeyOf(room, ''), value: null, headers }];
  }
  return members.map(({ key, value, version, author, acceptedMs, isAnew, note }, at) => {
    const headers = headersOf(call ? call.author : author, at === members.length - 1);
    if (acceptedMs !== undefined) headers.push(textHeader(RESTORED_HEADER, String(acceptedMs)));
    if (isAnew && value !== null) headers.push(ANEW);
    if (note !== undefined) headers.push(note);
    return {
      key: recordKeyOf(room, key),
      value,
      headers: value === null || version === 1 ? headers : withVersion(headers, version),
    };
  });
}
