/**
 * Refuses a write that relies on an earlier pending write (wire/premises.ts) which was refused or cancelled, if that one would
 * have changed a field that a view reads. The write could otherwise reach users from whom its page had hidden the row.
 */
import type { AnyTopic } from '../../app/rules.ts';
import { tablesOf } from '../../app/tables.ts';
import { splitName } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { hashOfName, isRange, type RangePremise, type RowPremise } from '../../wire/premises.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Refused, Write } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { Allowance } from '../users/allowance.ts';
import { READS_PER_RECORD } from './metering.ts';
import { seenBy } from './seen-basis.ts';
import type { SentWrite } from './validate-form.ts';
import { fieldsOfViews } from './view-fields.ts';

/** As many as a page's outbox holds by default. */
const RANGE_MAX = 100_000;

const PREMISE_FAILED: Refused = {
  errorName: 'Superseded',
  reason:
    'an earlier write was refused or cancelled, and a view may read what that would have changed: other users might see this write if it is stored without it',
};

/** The write as its lane has it. */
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
  const seen = write.acceptedMs === undefined ? seenBy(write) : undefined;
  const premises = typeof seen === 'object' ? seen[6] : undefined;
  if (premises === undefined) return undefined;
  const hashes = keys && new Set(keys.map((key) => hashOfText(key)));
  for (const premise of premises) {
    if (isRange(premise)) {
      if (!(await isAllStored(sender, partition, write, premise))) return PREMISE_FAILED;
      continue;
    }
    if (hashes && !hashes.has(premise[1])) continue;
    // The earlier write has ended, because it had the turn of this row, of its parent or of the room.
    const earlier = await partition.ask(({ writes }) =>
      writes.find(write.room, sender.writer.key, premise[0]),
    );
    if (typeof earlier !== 'object' && mayHide(sender.services, write, premise))
      return PREMISE_FAILED;
  }
  return undefined;
}

async function isAllStored(
  { writer, previous, allowance }: Relying,
  partition: FollowedPartition,
  { room, sequence }: SentWrite,
  [negative, count]: RangePremise,
): Promise<boolean> {
  if (count > RANGE_MAX) return false;
  allowance.take('work', Math.max(0, count) / READS_PER_RECORD);
  let before = sequence;
  let accepted = 0;
  // These are on their way to the log. If one of them is decided again, so is this write.
  for (let it = previous; it !== undefined && it.sequence >= -negative; it = it.previous) {
    before = it.sequence;
    if (it.markedRefusal === undefined) accepted++;
  }
  const stored = await partition.ask(({ writes }) =>
    writes.countStored(room, writer.key, -negative, before, count),
  );
  return accepted + stored >= count;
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
