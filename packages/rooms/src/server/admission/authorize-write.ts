/** Decides about a page's write by the topic's schema and the app's rules, which see it in the server's version. */
import { lifted, versionOf, withVersion, type Valued } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode, utf8Length } from '@odradek/protocol/core';
import type { AnyTopic, App, MatchedRules, User, Write } from '../../app/rules.ts';
import { countFields, shapeOf, type JsonShape } from '../../records/json.ts';
import type { Content } from '../../records/room-record.ts';
import { liftedUpdate, updatedRow } from '../../records/updates.ts';
import type { LogRecord } from '../log/log-record.ts';
import { storedBytesOf } from '../log/sizes.ts';
import { BYTES_PER_RECORD, type Allowance } from '../users/allowance.ts';
import type { Asker, Asking } from '../users/asker.ts';
import type { Quotas } from '../users/quotas.ts';
import { andThen, inTime, type MaybePromise } from '../waiting.ts';
import { RuleFailed, ServerOutdated, type Accepted, type Refused } from '../log/writes/write.ts';
import { checkActorVersion } from '../connections/actor-records.ts';
import { showsAll, whyHidden } from './hidden-fields.ts';
import type { Services } from '../services.ts';
import { isJson, refused, type PageWrite } from './validate-form.ts';

/** So many values of JSON take about as long to parse, check and merge as a small write takes altogether. */
const VALUES_PER_RECORD = 128;
const MAY_NOT_WRITE = 'you may not write this record';

type UserWrite = Content & Pick<PageWrite, 'topic' | 'room' | 'removed'>;

/** For whom a write is judged. */
export interface Sender extends Asking {
  readonly services: Services;
  readonly asker: Asker;
  /** Is charged with the work. */
  readonly allowance: Allowance;
  /** The write counts against the quotas until `release` is called. */
  onReserved(release: () => void): void;
}

const parse = (bytes: Uint8Array | null | undefined): unknown =>
  bytes && JSON.parse(utf8Decode(bytes));

/** A write while it is judged. Each step calls the next, at once if it has all that it needs. */
interface Case {
  readonly sender: Sender;
  readonly write: UserWrite;
  readonly topic: AnyTopic;
  readonly rules: MatchedRules;
  readonly row: LogRecord | undefined;
  readonly shape: JsonShape | undefined;
  /** What would be stored. It keeps its version, so that the page that has written it can read it. */
  readonly content: Valued;
  /** Its value in the server's version. */
  readonly value: Uint8Array | null;
  /** What the rule sees of the value, and of the row. */
  seen: unknown;
  previous: Write<unknown, never>['previous'];
  userId: string;
}

type Judged = MaybePromise<Accepted | Refused>;

/** For a user who may read the room, and a value without a `problemOfValue`. Fails with `RuleFailed` or `ServerOutdated`. */
export function authorizeWrite(
  sender: Sender,
  write: UserWrite,
  row: LogRecord | undefined,
): Judged {
  const { services, allowance } = sender;
  const { app } = services;
  const topic = app.topics.get(write.topic)!;
  const rules = app.rulesOf(write.room)!;
  const { version = 1 } = topic;
  // First, because the newer version may also have other rules.
  if (versionOf(write) > version || (row !== undefined && versionOf(row) > version))
    throw new ServerOutdated(`${topic.name} has version ${version} on this server`);
  checkActorVersion(app, write);
  if (!rules.write.has(topic.name)) return refused('NotAllowed', MAY_NOT_WRITE);
  const shape = write.value && isJson(topic) ? shapeOf(write.value) : undefined;
  const ofRow = row?.value ? workOf(topic, row.value) : 0;
  // An update parses the row to merge it, and again as the new value.
  const work = (shape?.values ?? 0) / VALUES_PER_RECORD + ofRow * (write.removed ? 2 : 1);
  allowance.take('work', work);
  const content = contentOf(app, topic, write, row);
  if ('reason' in content) return content;
  const value = presentValue(topic, content);
  if (value !== null && 'reason' in value) return value;
  const it: Case = {
    sender,
    write,
    topic,
    rules,
    row,
    shape,
    content,
    value,
    seen: undefined,
    previous: undefined,
    userId: '',
  };
  return andThen(decoded(services, topic, value), it, withValue);
}

function withValue(it: Case, next: Decoded): Judged {
  if ('reason' in next) return next;
  const { write, topic, shape, value } = it;
  it.seen = next.value;
  if (shape === undefined || shape.depth === 0) return withFields(it, undefined);
  const isParsed = !topic.value.format!.hasSchema && value === write.value;
  const sent = isParsed ? it.seen : parse(write.value);
  if (countFields(sent) < shape.fields)
    return refused('InvalidRecord', 'an object in the value has the same name twice');
  const written = versionOf(write) === (topic.version ?? 1) ? sent : liftedPart(it);
  const isShown = value === null || isParsed || showsAll(written, it.seen);
  return andThen(isShown ? undefined : whyHiddenIn(it, written), it, withFields);
}

/** What an older page has sent, as the schema gets it. */
function liftedPart({ topic, write, value }: Case): unknown {
  const { removed } = write;
  if (removed === undefined) return parse(value);
  try {
    return parse(liftedUpdate(topic, { ...write, removed }, topic.version!).value);
  } catch {
    // The row is as old as the update, so it was lifted as a whole.
    return parse(value);
  }
}

const whyHiddenIn = (
  { sender, topic, row, value, seen }: Case,
  written: unknown,
): Promise<string | undefined> =>
  whyHidden({
    written,
    seen,
    whole: () => parse(value),
    stored: () => row && uncheckedValue(topic, row),
    convert: (probed) => converted(sender, topic, probed),
  });

function withFields(it: Case, whyNotShown: string | undefined): Judged {
  if (whyNotShown !== undefined) return refused('SchemaMismatch', whyNotShown);
  const stored = it.row === undefined ? null : presentValue(it.topic, it.row);
  if (stored !== null && 'reason' in stored) return withRow(it, stored);
  return andThen(decoded(it.sender.services, it.topic, stored), it, withRow);
}

function withRow(it: Case, stored: Decoded): Judged {
  const { write, topic, row } = it;
  if (row !== undefined) it.previous = previousOf(topic, row, stored);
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
): Promise<NonNullable<Case['previous']>> {
  const value = presentValue(topic, record);
  const isUnfit = value !== null && 'reason' in value;
  return previousOf(topic, record, isUnfit ? value : await decoded(services, topic, value));
}

/** To show the rule nothing would let anybody replace a record that does not fit. */
function previousOf(
  topic: AnyTopic,
  record: LogRecord,
  stored: Decoded,
): NonNullable<Case['previous']> {
  const { author, timestampMs } = record;
  return 'reason' in stored
    ? { value: uncheckedValue(topic, record), author, timestampMs, problem: stored.reason }
    : { value: stored.value!, author, timestampMs };
}

function withUser(it: Case, user: User): Judged {
  const { sender, topic, rules, row, seen, previous } = it;
  const { room, key } = it.write;
  const headers = topic.version ? withVersion(it.write.headers, 1) : it.write.headers;
  const rule = rules.write.get(topic.name)!;
  const subject = { room, params: rules.params, key, value: seen, headers, previous };
  const invoke = (): ReturnType<typeof rule> => rule(user, subject);
  const question = { rule, room, usualReason: MAY_NOT_WRITE, about: row?.offset, invoke };
  it.userId = user.id;
  return andThen(sender.asker.whyRefused('write', question), it, withVerdict);
}

function withVerdict(it: Case, reason: string | undefined): Judged {
  if (reason !== undefined) return refused('NotAllowed', reason);
  const { sender, topic } = it;
  const { value, headers } = it.content;
  const isDeletion = value === null && topic.keep === 'latest';
  const { quotas } = sender.services;
  return quotas === undefined || isDeletion ? { value, headers } : reserve(it, quotas);
}

async function reserve(it: Case, quotas: Quotas): Promise<Accepted | Refused> {
  const { sender, row, userId } = it;
  const { room, key } = it.write;
  const { value, headers } = it.content;
  const bytes = storedBytesOf({ key, value, headers });
  const roomBytes = bytes - (row ? storedBytesOf(row) : 0);
  const userBytes = row?.author === userId ? roomBytes : bytes;
  const growth = { room, userId, roomBytes, userBytes, allowance: sender.allowance };
  const reservation = await quotas.reserve(growth);
  if ('reason' in reservation) return reservation;
  sender.onReserved(reservation);
  return { value, headers };
}

/** In records. */
const workOf = (topic: AnyTopic, value: Uint8Array): number =>
  value.length / BYTES_PER_RECORD + (isJson(topic) ? shapeOf(value).values / VALUES_PER_RECORD : 0);

/** What would be stored. */
function contentOf(
  { limits }: App,
  topic: AnyTopic,
  write: UserWrite,
  row: LogRecord | undefined,
): Valued | Refused {
  const { removed } = write;
  let content: Valued = write;
  if (removed !== undefined) {
    if (row === undefined && !topic.hasSets)
      return refused('RowMissing', 'the row does not exist any more');
    try {
      content = updatedRow(topic, row, { value: write.value, headers: write.headers, removed });
    } catch (error) {
      return refused('InvalidRecord', `the fields cannot be merged: ${messageOf(error)}`);
    }
  }
  let bytes = (content.value?.length ?? 0) + utf8Length(write.key ?? '');
  for (const { key, value } of content.headers) bytes += utf8Length(key) + (value?.length ?? 0);
  if (bytes <= limits.recordBytes) return content;
  const reason = `the record has ${bytes} bytes, and may have ${limits.recordBytes}`;
  return refused('RecordTooLarge', reason);
}

/** In the server's version. */
function presentValue(topic: AnyTopic, record: Valued): Uint8Array | null | Refused {
  try {
    return lifted(topic, record).value;
  } catch (error) {
    return mismatch(error);
  }
}

function uncheckedValue(topic: AnyTopic, row: LogRecord): object {
  const value = presentValue(topic, row);
  try {
    return Object(parse(value === null || 'reason' in value ? row.value : value));
  } catch {
    return {};
  }
}

async function converted(
  { services, allowance }: Sender,
  topic: AnyTopic,
  value: unknown,
): Promise<{ readonly value: unknown } | undefined> {
  const bytes = utf8Encode(JSON.stringify(value));
  allowance.take('work', workOf(topic, bytes));
  const result = await decoded(services, topic, bytes);
  return 'reason' in result ? undefined : result;
}

type Decoded = { value: unknown } | Refused;

const mismatch = (error: unknown): Refused =>
  refused('SchemaMismatch', messageOf(error).slice(0, 1000));

/** The rule would take JSON's null for the deletion of a row. */
const notNull = (value: unknown): Decoded =>
  value === null ? mismatch('the value is null') : { value };

function decoded(
  services: Services,
  topic: AnyTopic,
  bytes: Uint8Array | null,
): MaybePromise<Decoded> {
  if (bytes === null) return { value: null };
  try {
    const value = topic.value.decode(bytes);
    return value instanceof Promise ? decodedInTime(services, topic, value) : notNull(value);
  } catch (error) {
    return mismatch(error);
  }
}

/** A schema is code of the app, too, and may hang. */
async function decodedInTime(
  { app, clock, warnings }: Services,
  topic: AnyTopic,
  value: Promise<unknown>,
): Promise<Decoded> {
  try {
    return await inTime(clock, app.limits.ruleTimeoutMs, value.then(notNull, mismatch));
  } catch (cause) {
    warnings.warn('a schema has not answered, and will be asked again', {
      topic: topic.name,
      error: cause,
    });
    throw new RuleFailed('a schema of the app has failed: the server tries again', { cause });
  }
}
