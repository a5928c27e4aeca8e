/**
 * A write without a proof (lost-basis.ts) must not land on rows that a restore has taken back behind what its user had seen. So
 * its page names the versions that it had shown (wire/seen.ts). For a row that it does not name, any loss of what it had seen counts.
 */
import { hashOfText } from '../../records/digest.ts';
import { SEEN_ROWS_MAX, SEEN_WRITES_MAX, plainOriginOf } from '../../wire/seen.ts';
import type { Seen, SeenRow } from '../../wire/seen.ts';
import { undoneWritesKeyOf, type LogRecord } from '../log/log-record.ts';
import { resentTimeKeyOf } from '../log/row-versions.ts';
import { isUndoneUpTo, isVersionUndone, type Claimed } from '../log/undone-states.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Presence } from './basis.ts';
import type { SentWrite } from './validate-form.ts';

/** What the decision about a write depends on. */
export interface Needs extends Omit<Claimed, 'boundMs'> {
  readonly write: SentWrite;
  /** A result of `writerKeyOf`. */
  readonly writer: string;
  readonly rows: readonly LogRecord[];
  /** As in `Basis`. */
  readonly isGuarded: boolean;
  /** Also those of the rows that are missing. Undefined if the write is refused, which the loss of any row may have caused. */
  readonly keys: readonly string[] | undefined;
}

/** What a write tells about the time at which it was made. */
export type WriteAge = Pick<SentWrite, 'origin' | 'acceptedMs' | 'isRepeated'>;

interface Shown extends Partial<Pick<Claimed, 'boundMs' | 'isWatched'>> {
  readonly offset?: number;
  readonly hasView?: true;
}

export const ORIGIN_UNREADABLE: Refused = {
  errorName: 'Superseded',
  reason:
    'the server cannot read what the page was showing when this write was made, so it cannot rule out that a restore has undone that',
};

/** The forms of wire/seen.ts that name no rows. A tab that does not know its time bound has Infinity for it. */
const NAMES_NO_ROWS = /^\[(-?[\d.]+|Infinity)(,\d+)?]$|^\[null,(null|\[[\d,]*]),\[],null,/;

/** The proof of a lost write is in base64. */
export const hasProof = ({ origin }: WriteAge): boolean =>
  typeof origin === 'string' && !origin.startsWith('[');

const isRow = (row: unknown): boolean =>
  Array.isArray(row) &&
  row.length >= 4 &&
  row.length <= 5 + SEEN_WRITES_MAX &&
  row.every(Number.isFinite) &&
  isOffset(row[1]);
const isOffset = (offset: unknown): boolean =>
  Number.isSafeInteger(offset) && (offset as number) >= -1;
const isList = (rows: unknown): boolean =>
  Array.isArray(rows) && rows.length <= SEEN_ROWS_MAX && rows.every(isRow);

/**
 * Undefined if the page has said nothing about rows, which is different from saying something that cannot be read.
 * Of a lost write, its first offset and time say a little. It is not for a lost write that `hasProof`.
 */
export function seenBy({ origin, acceptedMs }: WriteAge): Seen | 'unreadable' | undefined {
  if (typeof origin === 'string' && !NAMES_NO_ROWS.test(origin))
    return parseSeen(origin) ?? 'unreadable';
  if (typeof origin === 'number')
    return acceptedMs === undefined ? 'unreadable' : [origin - 1, acceptedMs, [], null];
  return acceptedMs === undefined ? undefined : [Number.MAX_SAFE_INTEGER, acceptedMs, [], null];
}

function parseSeen(origin: string): Seen | undefined {
  try {
    const [offset, boundMs, named, read, watched, lastUndone] = JSON.parse(origin) as Seen;
    const isValid = isOffset(offset) && Number.isFinite(boundMs) && isList(named);
    if (!isValid || !isList(read ?? [])) return undefined;
    if (![0, 1].includes(watched ?? 0) || !isOffset(lastUndone ?? 0)) return undefined;
    const seen = [offset, boundMs, named, read ?? null] as const;
    if (isOffset(lastUndone)) return [...seen, watched === 1 ? 1 : 0, lastUndone!];
    return watched === 1 ? [...seen, watched] : seen;
  } catch {
    return undefined;
  }
}

/** What the tab of a call had shown. Without a view, the call's `origin` has at most a time bound and an offset (wire/seen.ts). */
export function shownBy(call: WriteAge): Shown {
  if (typeof call.origin !== 'string') return {};
  const seen = parseSeen(call.origin);
  if (seen !== undefined)
    return { boundMs: seen[1], offset: seen[0], hasView: true, isWatched: seen[4] === 1 };
  const [, bound, offset] =
    /^\[(\d{1,15})(?:,(\d{1,15}))?]$/.exec(plainOriginOf(call.origin) ?? '') ?? [];
  if (bound === undefined) return {};
  return { boundMs: Number(bound), ...(offset !== undefined && { offset: Number(offset) }) };
}

export async function presenceOfSeen(needs: Needs, seen: Seen): Promise<Presence> {
  const { partition, write, writer, rows, keys, isGuarded } = needs;
  const [offset, boundMs, named, read, watched, lastUndone = 0] = seen;
  const claimed = { ...needs, boundMs, isWatched: watched === 1 };
  const hashes = keys && new Set(keys.map((key) => hashOfText(key)));
  const present = new Map(rows.map((row) => [hashOfText(row.key!), row]));
  const all = [...named.filter(([hash]) => hashes?.has(hash) ?? true), ...(read ?? [])];
  // A row that is missing now may have had a view.
  const listed = isGuarded ? all : all.filter(([hash]) => !present.has(hash));
  const isNoted = (key: string, sequence: number): Promise<boolean> =>
    partition.ask(({ writes }) => typeof writes.find(write.room, key, sequence) === 'object');

  async function isBack([hash, offset, timestampMs]: SeenRow): Promise<boolean> {
    const row = present.get(hash);
    if (offset < 0 || (row?.offset === offset && row.timestampMs === timestampMs)) return true;
    if (await isNoted(resentTimeKeyOf(hash, timestampMs), 0)) return true;
    return !(await isVersionUndone(claimed, { offset, timestampMs }, row, seen[0]));
  }

  const isNamed = ([hash, row]: [number, LogRecord]): boolean =>
    listed.some(
      ([other, offset, , sequence]) =>
        other === hash && (offset >= 0 || (row.writer === writer && row.sequence >= sequence)),
    );

  const isAnyUndoneFrom = async (sequence: number): Promise<boolean> =>
    sequence <= lastUndone ||
    partition.ask(({ writes }) => !!writes.find(write.room, undoneWritesKeyOf(writer), sequence));

  async function isUndone(sequence: number): Promise<boolean> {
    if (sequence < 0) return isAnyUndoneFrom(-sequence);
    if (await isNoted(undoneWritesKeyOf(writer), sequence)) return true;
    return sequence <= lastUndone && !(await isNoted(writer, sequence));
  }

  async function showsUndone([, , , ...sequences]: SeenRow): Promise<boolean> {
    let previous = 0;
    for (const sequence of sequences) {
      if (sequence === 0 && previous > 0 && (await isNoted(writer, previous))) return false;
      if (sequence !== 0 && (await isUndone(sequence))) return true;
      previous = sequence;
    }
    return false;
  }

  // The user had seen the effect of a pending write, which may have made the row private.
  const pending = listed.flatMap((row) => row.slice(3)).filter(Boolean);
  if (pending.length > 0 && (await isAnyUndoneFrom(Math.min(...pending.map(Math.abs)))))
    for (const row of listed) if (await showsUndone(row)) return 'lost';
  const lacksNames = (write.call !== undefined && read === null) || ![...present].every(isNamed);
  if (isGuarded && lacksNames && keys && (await isUndoneUpTo(claimed, offset))) return 'lost';
  for (const row of listed) if (!(await isBack(row))) return 'awaited';
  return 'present';
}
