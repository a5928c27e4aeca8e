/** Takes a user's write through the gate, the app's rule and the quotas. The rule sees it in the server's version. */
import { withVersion, type Valued } from '@odradek/client/versions';
import type { AnyTopic, User, Write } from '../../app/rules.ts';
import type { FoundReference } from '../../files/find-references.ts';
import { keyInTable } from '../../queries/tables.ts';
import { EACH_ITEM } from '../../records/field-paths.ts';
import { checkActorVersion } from './actor-version.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { whyRefused, type Asking, type RuleCaller } from '../users/rule-evaluator.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import { whyNoParent } from './authorize-child.ts';
import { takeSample } from './conversion-warning.ts';
import { convertedIn, whyConvertedTwice } from './converted-twice.ts';
import { decoded, presentValue, uncheckedValue, type Decoded } from './decode.ts';
import { addedReferences } from './files/added-references.ts';
import { authorizeFiles } from './files/authorize-files.ts';
import { FOLLOWS_TABLE } from '../log/followed-rows.ts';
import {
  checkVersion,
  tableOfWrite,
  validateWellFormed,
  type Candidate,
  type Origin,
  type Validated,
} from './gate.ts';
import { validateUnderView } from './keep-unknown.ts';
import { reserveSpace, workOf, type FileGrowth, type Payer } from './metering.ts';
import { wouldAdopt } from './orphans.ts';
import { mayFitWithoutDefaults, validateWithoutDefaults } from './page-defaults.ts';
import { withPresentReferences } from './renamed-references.ts';
import type { WriteAge } from './seen-basis.ts';
import {
  mayHaveUnnamedDefaults,
  unknownRemovals,
  validateWithoutUnnamedDefaults,
} from './unnamed-defaults.ts';
import { MAY_NOT_WRITE, refused } from './validate-form.ts';
import { sightOf, type Sight } from './views.ts';
import type { WritePlan } from './write-plan.ts';
import { WRITERS } from './writers.ts';

/** Ends a write in the log, and changes no row. */
const NO_CHANGE: Accepted = { value: null, headers: [], mark: 'called' };

/** The page or the request from which a user's write comes. */
export interface Sender extends Asking, Payer, RuleCaller, WriteAge, Pick<Origin, 'onLeftOut'> {
  readonly services: Services;
}

type Previous = NonNullable<Write<unknown, never>['previous']>;

/** Each step calls the next, at once if it has all that it needs. */
interface Authorization {
  readonly sender: Sender;
  readonly write: Candidate;
  readonly topic: AnyTopic;
  readonly plan: WritePlan;
  readonly row: LogRecord | undefined;
  content: Valued;
  /** What the rule sees of the value, and of the row. */
  seen: unknown;
  previous: Previous | undefined;
  userId: string;
  /** True until the parent of the new row has been checked. */
  needsParent: boolean;
}

type Verdict = MaybePromise<Accepted | Refused>;

/** For a user who may read the room, and a write without a `problemOfContent`. Fails with `RuleFailed`, `ServerOutdated` or `AwaitsLostWrite`. */
export function authorizeWrite(
  sender: Sender,
  plan: WritePlan,
  write: Candidate,
  row: LogRecord | undefined,
): Verdict {
  // Only a page keeps a write beyond a restore, and only a page says whether it repeats one.
  if (!plan.mayNameEvents || sender.isRepeated === undefined)
    return authorizeAsSent(sender, plan, write, row);
  return withPresentReferences(sender, plan, write, row, (present) =>
    authorizeAsSent(sender, plan, present, row),
  );
}

function authorizeAsSent(
  sender: Sender,
  plan: WritePlan,
  write: Candidate,
  row: LogRecord | undefined,
): Verdict {
  const { app } = sender.services;
  const topic = plan.table ?? tableOfWrite(app, write);
  if (plan.actorKind !== undefined) checkActorVersion(plan.actorKind, write);
  if (plan.rule === undefined) {
    // A newer version may have the rule.
    checkVersion(topic, write);
    checkVersion(topic, row);
    return refused('NotAllowed', MAY_NOT_WRITE);
  }
  const it: Authorization = {
    sender,
    write,
    topic,
    plan,
    row,
    content: write,
    seen: undefined,
    previous: undefined,
    userId: '',
    needsParent: plan.ancestry !== undefined && write.value !== null,
  };
  if (plan.ancestry !== undefined) return asChild(it);
  if (row !== undefined && plan.hasView) return underView(it, row);
  return andThen(validateWellFormed(WRITERS.user, sender, topic, write, row), it, withValue);
}

async function asChild(it: Authorization): Promise<Accepted | Refused> {
  const { sender, write, topic, row } = it;
  // The parent may have been written through another server just before.
  await sender.services.logs.of(write.topic, write.room).partition.sync();
  if (row !== undefined) return underView(it, row);
  return withValue(it, await validateWellFormed(WRITERS.user, sender, topic, write, row));
}

async function underView(it: Authorization, row: LogRecord): Promise<Accepted | Refused> {
  const { sender, write, topic } = it;
  checkVersion(topic, row);
  sender.allowance.take('work', workOf(topic, row.value!));
  const user = await sender.user();
  const see = sightOf(sender.services, user, write.room, write.topic, it.plan.tableName)!;
  const sight = see(row);
  if (sight !== undefined)
    return withValue(it, await validateAsSeen(sender, topic, write, sight), sight);
  const asMissing = await authorizeAsSent(sender, { ...it.plan, children: [] }, write, undefined);
  if ('reason' in asMissing) return asMissing;
  return write.value === null ? NO_CHANGE : refused('NotAllowed', MAY_NOT_WRITE);
}

async function validateAsSeen(
  sender: Sender,
  topic: AnyTopic,
  write: Candidate,
  sight: Sight,
): Promise<Validated | Refused> {
  let verdict = await validateUnderView(sender, topic, write, sight);
  if ('reason' in verdict && mayHaveUnnamedDefaults(write, verdict))
    verdict = await validateWithoutUnnamedDefaults(sender, topic, write, sight, verdict);
  const kept = 'content' in verdict ? unknownRemovals(sender, topic, write, sight) : [];
  if (kept.length > 0) sender.onLeftOut?.(kept);
  return verdict;
}

/**
 * Calls `onLeftOut` for a write that is in the log already, by what its user now sees of the row. For a user who may read
 * the room. Fails as `authorizeWrite` does.
 */
export async function findLeftOut(
  sender: Sender,
  plan: WritePlan,
  write: Candidate,
  row: LogRecord,
): Promise<void> {
  const topic = plan.table ?? tableOfWrite(sender.services.app, write);
  sender.allowance.take('work', workOf(topic, row.value!));
  const user = await sender.user();
  const sight = sightOf(sender.services, user, write.room, write.topic, plan.tableName)!(row);
  if (sight !== undefined) await validateAsSeen(sender, topic, write, sight);
}

/** `sight` is what the user sees of the row, if it has a view. */
async function withoutDefaults(
  it: Authorization,
  refusal: Refused,
  sight: Sight | undefined,
): Promise<Accepted | Refused> {
  const { sender, topic, row } = it;
  const pathsInLists = it.write.defaults!.filter((path) => path.includes(EACH_ITEM));
  sender.allowance.take('work', pathsInLists.length * workOf(topic, it.write.value!));
  const verdict = await validateWithoutDefaults(topic, it.write, refusal, (write) =>
    sight
      ? validateUnderView(sender, topic, write, sight)
      : validateWellFormed(WRITERS.user, sender, topic, write, row),
  );
  return 'reason' in verdict ? verdict : withValue(it, verdict, sight);
}

function withValue(it: Authorization, validated: Validated | Refused, sight?: Sight): Verdict {
  if ('reason' in validated)
    return mayFitWithoutDefaults(it.topic, it.write, validated)
      ? withoutDefaults(it, validated, sight)
      : validated;
  it.content = validated.content;
  it.seen = validated.seen;
  // Under a view only the shown row counts, so that a refusal tells nothing of the rest.
  const replaced = sight?.shown ?? it.row ?? it.write.editedEvent;
  const { services } = it.sender;
  if (replaced === undefined && !takeSample(services, it.topic)) return withContent(it, undefined);
  const converted = convertedIn(services, it.topic, validated, it.write.removed !== undefined);
  return andThen(whyConvertedTwice(services, it.topic, converted, replaced), it, withContent);
}

function withContent(it: Authorization, refusal: Refused | undefined): Verdict {
  if (refusal !== undefined) return refusal;
  const { sender, topic, row } = it;
  if (row === undefined && topic.problemOfRow === undefined)
    return andThen(sender.user(), it, withUser);
  return andThen(row && shownToRule(sender.services, topic, row), it, withRow);
}

function withRow(it: Authorization, previous: Previous | undefined): Verdict {
  const { key } = it.write;
  it.previous = previous;
  const problem = key === null ? undefined : it.topic.problemOfRow?.(key, it.seen, previous?.value);
  if (problem !== undefined) return refused('InvalidRecord', problem);
  return andThen(it.sender.user(), it, withUser);
}

/** A stored record as a rule gets it. */
export function shownToRule(
  services: Services,
  topic: AnyTopic,
  record: LogRecord,
): MaybePromise<Previous> {
  const value = presentValue(services, topic, record);
  const stored = value !== null && 'reason' in value ? value : decoded(services, topic, value);
  return andThen(stored, record, (_, known) => previousOf(services, topic, record, known));
}

/** To show the rule nothing would let anybody replace a record that does not fit. */
function previousOf(
  services: Services,
  topic: AnyTopic,
  record: LogRecord,
  stored: Decoded,
): Previous {
  const { author, timestampMs } = record;
  const isNull = 'value' in stored && stored.value === null && record.value !== null;
  if ('value' in stored && !isNull) return { value: stored.value!, author, timestampMs };
  const problem = 'reason' in stored ? stored.reason : 'the value is null';
  return { value: uncheckedValue(services, topic, record), author, timestampMs, problem };
}

async function withParent(it: Authorization, user: User): Promise<Accepted | Refused> {
  const { room, topic } = it.write;
  const child = { room, topic, ancestry: it.plan.ancestry!, value: it.seen };
  it.needsParent = false;
  return (await whyNoParent(it.sender.services, user, child)) ?? withUser(it, user);
}

function withUser(it: Authorization, user: User): Verdict {
  if (it.needsParent) return withParent(it, user);
  const { sender, topic, plan, row, seen, previous } = it;
  const { room } = it.write;
  const key = plan.tableName ? keyInTable(it.write.key!) : it.write.key;
  const headers = topic.version ? withVersion(it.write.headers, 1) : it.write.headers;
  // Each call gets parameters of its own, which the rule may change.
  const subject = { room, params: { ...plan.params }, key, value: seen, headers, previous };
  const question = {
    kind: 'write',
    rule: plan.rule!,
    about: row?.offset,
    user,
    subject,
    room,
    usualReason: MAY_NOT_WRITE,
  } as const;
  it.userId = user.id;
  return andThen(whyRefused(sender, question), it, withVerdict);
}

function withVerdict(it: Authorization, reason: string | undefined): Verdict {
  if (reason !== undefined) return refused('NotAllowed', reason);
  const isNewParent = it.plan.children.length > 0 && !it.row && it.content.value !== null;
  return isNewParent ? asNewParent(it) : allowed(it);
}

async function asNewParent(it: Authorization): Promise<Accepted | Refused> {
  const { room, topic, key } = it.write;
  const place = { services: it.sender.services, room, topic };
  const isRefused = await wouldAdopt(place, it.plan.children, key!);
  return isRefused ? refused('NotAllowed', MAY_NOT_WRITE) : allowed(it);
}

function allowed(it: Authorization): Verdict {
  const { sender, topic, row } = it;
  if (row !== undefined && sender.services.followedRows.has(it.write.topic, row))
    return FOLLOWS_TABLE;
  const { value, headers } = it.content;
  const isDeletion = value === null && topic.keep === 'latest';
  if (isDeletion) return { value, headers };
  const { quotas, files, whyFull } = sender.services;
  const full = whyFull?.();
  if (full !== undefined) return full;
  if (files !== undefined) {
    const added = addedReferences(topic, it.content, row ?? it.write.editedEvent);
    if ('reason' in added) return added;
    if (added.length > 0) return withFiles(it, added);
  }
  return quotas === undefined || quotas.areOnlyForFiles ? { value, headers } : reserve(it);
}

async function withFiles(
  it: Authorization,
  added: readonly FoundReference[],
): Promise<Accepted | Refused> {
  const { sender } = it;
  const { room, topic } = it.write;
  const write = { user: await sender.user(), room, topic, allowance: sender.allowance };
  const growth = await authorizeFiles(sender, write, added);
  return 'reason' in growth ? growth : reserve(it, growth);
}

async function reserve(
  { sender, write, row, userId, content: { value, headers } }: Authorization,
  files?: FileGrowth,
): Promise<Accepted | Refused> {
  const content = { key: write.key, value, headers };
  const refusal = await reserveSpace(sender, write.room, userId, [{ content, row }], 0, files);
  return refusal ?? { value, headers };
}
