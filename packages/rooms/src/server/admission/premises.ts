/**
 * Refuses a write that relies on an earlier pending write (wire/premises.ts) which was refused or cancelled, if that one would
 * have changed a field that a view reads. The write could otherwise reach users from whom its page had hidden the row.
 * The same holds if an earlier write is stored although the page had shown it as cancelled.
 */
import type { AnyTopic } from '../../app/rules.ts';
import { tablesOf } from '../../app/tables.ts';
import { splitName } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { hashOfName, isOfRow, isRange } from '../../wire/premises.ts';
import type {
  Premise,
  RangePremise,
  RowPremise,
  Withdrawn,
  WithdrawnSpan,
} from '../../wire/premises.ts';
import type { Seen } from '../../wire/seen.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Refused, Write } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { Allowance } from '../users/allowance.ts';
import { READS_PER_RECORD } from './metering.ts';
import { ORIGIN_UNREADABLE } from './seen-basis.ts';
import type { SentWrite } from './validate-form.ts';
import { fieldsOfViews } from './view-fields.ts';

/** As many as a page's outbox holds by default. */
const RANGE_MAX = 100_000;

const PREMISE_FAILED: Refused = {
  errorName: 'Superseded',
  reason:
    'an earlier write was refused or cancelled, and a view may read what that would have changed: other users might see this write if it is stored without it. If that write was refused, resend or discard it first',
};

const CANCEL_FAILED: Refused = {
  errorName: 'Superseded',
  reason:
    'an earlier write was cancelled too late, and a view may read what it has changed: other users might see this write if it is stored behind it',
};

interface Named {
  readonly pending: readonly Premise[];
  readonly withdrawn: readonly Withdrawn[];
}

/** The write in its lane. The earlier writes there are on their way to the log. If one of them is decided again, so is this one. */
export interface Relying extends Pick<Write, 'writer' | 'previous'> {
  readonly services: Services;
  readonly allowance: Allowance;
}

/** `keys` are the stored keys of the rows that the decision has touched. They are unknown for a call in a database. */
export async function whyPremiseFailed(
  sender: Relying,
  partition: FollowedPartition,
  write: SentWrite,
  keys: readonly string[] | undefined,
): Promise<Refused | undefined> {
  // A server has checked the premises of a lost write.
  const named = write.acceptedMs === undefined ? premisesIn(write.origin) : undefined;
  if (named === undefined) return undefined;
  if (named === 'unreadable') return ORIGIN_UNREADABLE;
  const hashes = keys && new Set(keys.map((key) => hashOfText(key)));
  const isTouched = ([, keyHash]: Premise): boolean => hashes?.has(keyHash) ?? true;
  const { services } = sender;
  /** By the hash of a key, a premise of each row none of whose listed premises is stored. */
  const failedRows = new Map<number, RowPremise | undefined>();
  for (const premise of named.pending.filter(isOfRow).filter(isTouched)) {
    const [sequence, keyHash] = premise;
    if (await isStored(sender, partition, write, sequence)) failedRows.set(keyHash, undefined);
    else if (mayHide(services, write, premise)) return PREMISE_FAILED;
    else if (!failedRows.has(keyHash)) failedRows.set(keyHash, premise);
  }
  for (const premise of named.pending) {
    if (isRange(premise) && !(await isAllStored(sender, partition, write, premise)))
      return PREMISE_FAILED;
    const failed = isRange(premise) || isOfRow(premise) ? undefined : failedRows.get(premise[1]);
    if (failed && mayHide(services, write, withAllFields(failed))) return PREMISE_FAILED;
  }
  for (const it of named.withdrawn) {
    const isHarmful = isOfRow(it)
      ? isTouched(it) &&
        (await isStored(sender, partition, write, it[0])) &&
        mayHide(services, write, it)
      : await isAnyStored(sender, partition, write, it);
    if (isHarmful) return CANCEL_FAILED;
  }
  return undefined;
}

const withAllFields = ([sequence, keyHash, tableHash, version]: RowPremise): RowPremise => [
  sequence,
  keyHash,
  tableHash,
  version,
];

const isNumbers = (list: unknown): list is number[] =>
  Array.isArray(list) && list.every(Number.isSafeInteger);
const isPremise = (it: unknown): boolean =>
  isNumbers(it) && (it.length === 2 ? it[0]! <= 0 : it.length >= 4 && it[0]! >= 0);
const isWithdrawn = (it: unknown): boolean => isNumbers(it) && it.length > 0 && it.length !== 3;

/** Undefined if the origin has none. */
export function premisesIn(origin: SentWrite['origin']): Named | 'unreadable' | undefined {
  if (typeof origin !== 'string' || !origin.endsWith(']]')) return undefined;
  try {
    const { 6: pending, 7: withdrawn = [] } = JSON.parse(origin) as Seen;
    if (pending === undefined) return undefined;
    const isValid = pending.every(isPremise) && withdrawn.every(isWithdrawn);
    return isValid ? { pending, withdrawn } : 'unreadable';
  } catch {
    return 'unreadable';
  }
}

async function isStored(
  { writer, previous }: Relying,
  partition: FollowedPartition,
  { room }: SentWrite,
  sequence: number,
): Promise<boolean> {
  for (let it = previous; it !== undefined && it.sequence >= sequence; it = it.previous)
    if (it.sequence === sequence) return it.markedRefusal === undefined;
  const found = await partition.ask(({ writes }) => writes.find(room, writer.key, sequence));
  return typeof found === 'object';
}

async function isAllStored(
  sender: Relying,
  partition: FollowedPartition,
  write: SentWrite,
  [negative, count]: RangePremise,
): Promise<boolean> {
  if (count > RANGE_MAX) return false;
  return (await countStored(sender, partition, write, [-negative, write.sequence], count)) >= count;
}

async function isAnyStored(
  sender: Relying,
  partition: FollowedPartition,
  write: SentWrite,
  [first, last]: WithdrawnSpan,
): Promise<boolean> {
  if (last === undefined) return isStored(sender, partition, write, first);
  const count = last - first + 1;
  if (count < 1 || count > RANGE_MAX) return true;
  return (await countStored(sender, partition, write, [first, last + 1], count)) > 0;
}

/** It reads at most `readMax` writes from the store. */
async function countStored(
  { writer, previous, allowance }: Relying,
  partition: FollowedPartition,
  { room }: SentWrite,
  [first, end]: readonly [number, number],
  readMax: number,
): Promise<number> {
  allowance.take('work', Math.max(0, readMax) / READS_PER_RECORD);
  let before = end;
  let accepted = 0;
  for (let it = previous; it !== undefined && it.sequence >= first; it = it.previous) {
    if (it.sequence >= end) continue;
    before = it.sequence;
    if (it.markedRefusal === undefined) accepted++;
  }
  const stored = await partition.ask(({ writes }) =>
    writes.countStored(room, writer.key, first, before, readMax),
  );
  return accepted + stored;
}

function mayHide({ app }: Services, { room, topic }: SentWrite, premise: RowPremise): boolean {
  const [, , tableHash, version, ...changed] = premise;
  const tables: AnyTopic[] = [app.topics.get(topic)!, ...tablesOf(app, topic)];
  return tables.some((table) => {
    if (hashOfName(splitName(table.name)[1]) !== tableHash) return false;
    const read = fieldsOfViews(app, room, table);
    if (read === undefined) return true;
    // A migration may have computed a field that the view reads from any of the changed ones.
    const isAny = changed.length === 0 || version !== (table.version ?? 1);
    return read.some((name) => isAny || changed.includes(hashOfName(name)));
  });
}
