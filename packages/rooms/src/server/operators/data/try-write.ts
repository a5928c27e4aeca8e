/** Takes an edit through the checks of a page's write, without rates and quotas, and stores nothing. */
import { SchemaMismatch } from '@odradek/client';
import { storingTopicOf } from '../../../app/tables.ts';
import type { Edit, RuleVerdict } from '../../../operator/data/api.ts';
import { authorizeChange, type ChangeSender } from '../../admission/authorize-change.ts';
import { authorizeWrite } from '../../admission/authorize-write.ts';
import { problemOfWrite, type SentWrite } from '../../admission/validate-form.ts';
import { planOf } from '../../admission/write-plan.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { Accepted, Refused } from '../../log/writes/write.ts';
import { Allowance } from '../../users/allowance.ts';
import type { MaybePromise } from '../../waiting.ts';
import { keyOfEdit } from './edit.ts';
import { editedContent } from './edited-content.ts';
import { invalid, isObject } from './requests.ts';
import { findRecord, type RoomTable } from './room-table.ts';
import { verdictOf, type RuleTrial } from './rule-trial.ts';
import { storedValueOf } from './values.ts';

type Kind = 'write' | 'edit' | 'remove';

const UNFIT: ReadonlySet<Refused['errorName']> = new Set([
  'SchemaMismatch',
  'InvalidRecord',
  'RecordTooLarge',
]);

export async function tryWrite(
  place: RoomTable,
  trial: RuleTrial,
  edit: Edit,
): Promise<RuleVerdict> {
  const { table, partition } = place;
  const read = await trial.read();
  if (read.outcome !== 'allowed') return read;
  const record = edit.id && (await findRecord(place, edit.id));
  const isChange = !partition.hasRows && edit.id !== undefined;
  if (isChange && record === undefined) throw invalid('The event does not exist any more.');
  const kinds: Kind[] = !isChange
    ? ['write']
    : edit.value === null
      ? ['remove']
      : ['write', 'edit'];
  const missing = kinds.find((kind) => !trial.rules![kind]?.has(table.name));
  if (missing) {
    const others = partition.hasRows ? 'mutations and server code' : 'server code';
    return {
      rule: trial.nameOf(missing, table),
      outcome: 'missing',
      reason: `without this rule, only ${others} can make the change`,
    };
  }
  const seen = record && trial.seeing(table)(record);
  if (seen && !seen.shown)
    return { ...seen.verdict, reason: seen.verdict.reason ?? 'the user cannot see this row' };
  try {
    return await askRules(
      place,
      trial,
      kinds,
      await writeOf(place, edit, record, seen?.shown),
      record,
    );
  } catch (error) {
    if (!(error instanceof SchemaMismatch)) throw error;
    return { rule: `the schema of ${table.name}`, outcome: 'refused', reason: error.message };
  }
}

async function writeOf(
  place: RoomTable,
  edit: Edit,
  record: LogRecord | undefined,
  shown: LogRecord | undefined,
): Promise<SentWrite> {
  const { room, topic, table, partition } = place;
  const value =
    record && shown
      ? asPageWouldSend(
          edit.value,
          storedValueOf(table, record).value,
          storedValueOf(table, shown).value,
        )
      : edit.value;
  return {
    ...(await editedContent(place, value, record)),
    room,
    topic,
    key: record?.key ?? keyOfEdit(place, edit, record),
    sequence: 0,
    defaults: [],
    call: undefined,
    target: record && !partition.hasRows ? { position: record, own: undefined } : undefined,
  };
}

/** The operator edits the whole row. A page would not send the hidden fields that the operator has left as they are. */
function asPageWouldSend(edited: unknown, stored: unknown, seen: unknown): unknown {
  if (!isObject(edited) || !isObject(stored) || !isObject(seen)) return edited;
  return Object.fromEntries(
    Object.entries(edited).filter(
      ([name, value]) =>
        Object.hasOwn(seen, name) || JSON.stringify(value) !== JSON.stringify(stored[name]),
    ),
  );
}

function senderOf({ services, user }: RuleTrial): ChangeSender {
  return {
    services,
    who: user.id,
    author: user.id,
    user: () => user,
    writer: { id: '', key: '', mayBeRepeated: false },
    allowance: new Allowance(services.app.limits.connection, services.clock),
    onReserved: (release) => release(),
    isUnanswered: () => false,
  };
}

/** Returns the verdict of the first rule that does not allow the write, or else that of the last one. */
async function askRules(
  { room, table, topic }: RoomTable,
  trial: RuleTrial,
  kinds: readonly Kind[],
  write: SentWrite,
  record: LogRecord | undefined,
): Promise<RuleVerdict> {
  const { services } = trial;
  const sender = senderOf(trial);
  const plan = planOf(services, room, storingTopicOf(table), write.key);
  const authorize = (kind: Kind): MaybePromise<Accepted | Refused> => {
    if (kind !== 'write') return authorizeChange(sender, plan, write);
    return write.target
      ? authorizeWrite(sender, plan, { ...write, editedEvent: record! }, undefined)
      : authorizeWrite(sender, plan, write, record);
  };
  let verdict!: RuleVerdict;
  for (const kind of kinds) {
    verdict = await verdictOf(trial.nameOf(kind, table), async () => {
      const result =
        problemOfWrite(services.app, plan, write) ??
        (await services.whyClosed(topic, room)) ??
        (await authorize(kind));
      if (!('reason' in result)) return undefined;
      if (UNFIT.has(result.errorName)) throw new SchemaMismatch(result.reason);
      return result.reason;
    });
    if (verdict.outcome === 'allowed') continue;
    const { kind: lastKind, rule: lastRule } = services.ruleCalls.last!;
    if (lastRule === trial.rules!.attach) return { ...verdict, rule: trial.nameOf('attach') };
    // A hidden field or a hidden parent refuses a write before its rule is asked.
    const isOfView = plan.hasView && lastKind === 'read' && verdict.outcome === 'refused';
    return isOfView ? { ...verdict, rule: trial.nameOf('view', table) } : verdict;
  }
  return verdict;
}
