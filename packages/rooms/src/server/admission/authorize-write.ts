/** Takes a user's write through the gate, the app's rule and the quotas. The rule sees it in the server's version. */
import { withVersion, type Valued } from '@odradek/client/versions';
import type { AnyTopic, MatchedRules, User, Write } from '../../app/rules.ts';
import { isTable } from '../../app/tables.ts';
import { keyInTable, tableOfKey } from '../../queries/tables.ts';
import { checkActorVersion } from './actor-version.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { Asker, Asking } from '../users/asker.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import { decoded, presentValue, uncheckedValue, type Decoded } from './decode.ts';
import {
  checkVersion,
  tableOfWrite,
  validateWellFormed,
  type Candidate,
  type Validated,
} from './gate.ts';
import { validateKeepingHidden } from './keep-hidden.ts';
import { reserveSpace, workOf, type Payer } from './metering.ts';
import { refused } from './validate-form.ts';
import { sightOf } from './views.ts';
import { WRITERS } from './writers.ts';

const MAY_NOT_WRITE = 'you may not write this record';
/** Ends a write in the log, and changes no row. */
const NO_CHANGE: Accepted = { value: null, headers: [], mark: 'called' };

/** The page or the request from which a user's write comes. */
export interface Sender extends Asking, Payer {
  readonly asker: Asker;
}

/** Each step calls the next, at once if it has all that it needs. */
interface Authorization {
  readonly sender: Sender;
  readonly write: Candidate;
  readonly topic: AnyTopic;
  readonly rules: MatchedRules;
  readonly row: LogRecord | undefined;
  content: Valued;
  /** What the rule sees of the value, and of the row. */
  seen: unknown;
  previous: Write<unknown, never>['previous'];
  userId: string;
}

type Verdict = MaybePromise<Accepted | Refused>;

/** For a user who may read the room, and a write without a `problemOfContent`. Fails with `RuleFailed` or `ServerOutdated`. */
export function authorizeWrite(
  sender: Sender,
  write: Candidate,
  row: LogRecord | undefined,
): Verdict {
  const { app } = sender.services;
  const topic = tableOfWrite(app, write);
  const rules = app.rulesOf(write.room)!;
  checkActorVersion(app, write);
  if (!rules.write.has(topic.name)) {
    // A newer version may have the rule.
    checkVersion(topic, write);
    checkVersion(topic, row);
    return refused('NotAllowed', MAY_NOT_WRITE);
  }
  const it: Authorization = {
    sender,
    write,
    topic,
    rules,
    row,
    content: write,
    seen: undefined,
    previous: undefined,
    userId: '',
  };
  return row !== undefined && rules.view?.has(topic.name) ? underView(it, row) : inFull(it);
}

const inFull = (it: Authorization): Verdict =>
  andThen(validateWellFormed(WRITERS.user, it.sender, it.write, it.row), it, withValue);

async function underView(it: Authorization, row: LogRecord): Promise<Accepted | Refused> {
  const { sender, write, topic } = it;
  checkVersion(topic, row);
  sender.allowance.take('work', workOf(topic, row.value!));
  const user = await sender.user();
  const see = sightOf(sender.services, user, write.room, write.topic, tableOfKey(write.key))!;
  const { shown, hides } = see(row) ?? {};
  if (shown !== undefined)
    return hides
      ? withValue(it, await validateKeepingHidden(sender, write, row, { shown, hides }))
      : inFull(it);
  const asMissing = await inFull({ ...it, row: undefined });
  if ('reason' in asMissing) return asMissing;
  return write.value === null ? NO_CHANGE : refused('NotAllowed', MAY_NOT_WRITE);
}

function withValue(it: Authorization, validated: Validated | Refused): Verdict {
  if ('reason' in validated) return validated;
  it.content = validated.content;
  it.seen = validated.seen;
  const stored = it.row === undefined ? null : presentValue(it.sender.services, it.topic, it.row);
  if (stored !== null && 'reason' in stored) return withRow(it, stored);
  return andThen(decoded(it.sender.services, it.topic, stored), it, withRow);
}

function withRow(it: Authorization, stored: Decoded): Verdict {
  const { write, topic, row } = it;
  if (row !== undefined) it.previous = previousOf(it.sender.services, topic, row, stored);
  const problem =
    write.key === null ? undefined : topic.problemOfRow?.(write.key, it.seen, it.previous?.value);
  if (problem !== undefined) return refused('InvalidRecord', problem);
  return andThen(it.sender.user(), it, withUser);
}

/** A stored record as a rule gets it. */
export async function shownToRule(
  services: Services,
  topic: AnyTopic,
  record: LogRecord,
): Promise<NonNullable<Authorization['previous']>> {
  const value = presentValue(services, topic, record);
  const isUnfit = value !== null && 'reason' in value;
  return previousOf(
    services,
    topic,
    record,
    isUnfit ? value : await decoded(services, topic, value),
  );
}

/** To show the rule nothing would let anybody replace a record that does not fit. */
function previousOf(
  services: Services,
  topic: AnyTopic,
  record: LogRecord,
  stored: Decoded,
): NonNullable<Authorization['previous']> {
  const { author, timestampMs } = record;
  const isNull = 'value' in stored && stored.value === null && record.value !== null;
  if ('value' in stored && !isNull) return { value: stored.value!, author, timestampMs };
  const problem = 'reason' in stored ? stored.reason : 'the value is null';
  return { value: uncheckedValue(services, topic, record), author, timestampMs, problem };
}

function withUser(it: Authorization, user: User): Verdict {
  const { sender, topic, rules, row, seen, previous } = it;
  const { room } = it.write;
  const key = isTable(topic) ? keyInTable(it.write.key!) : it.write.key;
  const headers = topic.version ? withVersion(it.write.headers, 1) : it.write.headers;
  const rule = rules.write.get(topic.name)!;
  const subject = { room, params: rules.params, key, value: seen, headers, previous };
  const invoke = (): ReturnType<typeof rule> => rule(user, subject);
  const question = { rule, room, usualReason: MAY_NOT_WRITE, about: row?.offset, invoke };
  it.userId = user.id;
  return andThen(sender.asker.whyRefused('write', question), it, withVerdict);
}

function withVerdict(it: Authorization, reason: string | undefined): Verdict {
  if (reason !== undefined) return refused('NotAllowed', reason);
  const { sender, topic } = it;
  const { value, headers } = it.content;
  const isDeletion = value === null && topic.keep === 'latest';
  const { quotas } = sender.services;
  return quotas === undefined || isDeletion ? { value, headers } : reserve(it);
}

async function reserve({
  sender,
  write,
  row,
  userId,
  content: { value, headers },
}: Authorization): Promise<Accepted | Refused> {
  const content = { key: write.key, value, headers };
  return (await reserveSpace(sender, write.room, userId, [{ content, row }])) ?? { value, headers };
}
