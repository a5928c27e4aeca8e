/** Decides about a page's write: its form, the topic's schema, and the app's rules. */
import { messageOf } from '@odradek/ports/errors';
import { isUtf8, utf8Decode, utf8Encode, utf8Length } from '@odradek/protocol/core';
import type { AnyTopic, App, MatchedRules, User, Write } from '../../app/rules.ts';
import { countFields, problemOfJson, shapeOf, type JsonShape } from '../../records/json.ts';
import { RESERVED_HEADERS, problemOfKey, problemOfRoom } from '../../records/keys.ts';
import { applyPatch, applySetPatch } from '../../records/patch.ts';
import type { Content } from '../../records/room-record.ts';
import type { FromPage, MessageOf, RefusalName } from '../../wire/messages.ts';
import type { LogRecord } from '../log/log-record.ts';
import { storedBytesOf } from '../log/sizes.ts';
import { BYTES_PER_RECORD, type Allowance } from '../users/allowance.ts';
import type { Asker, Asking } from '../users/asker.ts';
import type { Quotas } from '../users/quotas.ts';
import { andThen, inTime, type Soon } from '../waiting.ts';
import { RuleFailed, type Accepted, type Refused } from '../writes/write.ts';
import { showsAll, whyHidden } from './hidden-fields.ts';
import type { Services } from './page.ts';

/** So many values of JSON take about as long to parse, check and merge as a small write takes altogether. */
const VALUES_PER_RECORD = 128;
const MAY_NOT_WRITE = 'you may not write this record';
/** These names wait in memory with the write, but do not count among the unanswered bytes. */
const REMOVED_CHARACTERS_MAX = 8 * 1024;

export type PageWrite = MessageOf<FromPage, 'write'> & Content;

type UserWrite = Content & Pick<PageWrite, 'topic' | 'room' | 'removed'>;

/** For whom a write is judged. */
export interface Judge extends Asking {
  readonly services: Services;
  readonly asker: Asker;
  /** Is charged with the work. */
  readonly allowance: Allowance;
  /** The write counts against the quotas until `release` is called. */
  onReserved(release: () => void): void;
}

const refused = (errorName: RefusalName, reason: string): Refused => ({ errorName, reason });

/** What is wrong with a write whoever sends it and whatever the room contains. */
export function problemOfWrite(app: App, write: PageWrite): Refused | undefined {
  const topic = app.topics.get(write.topic);
  if (topic === undefined)
    return refused('NotAllowed', `the app has no topic ${JSON.stringify(write.topic)}`);
  const problem = problemOfRoom(write.room) ?? problemOfContent(app, topic, write);
  if (problem !== undefined) return refused('InvalidRecord', problem);
  if (write.removed !== undefined && (topic.keep !== 'latest' || write.value === null))
    return refused(
      'InvalidRecord',
      "only the fields of a row can be updated, in a topic with keep: 'latest'",
    );
  if ((write.removed?.join('').length ?? 0) > REMOVED_CHARACTERS_MAX)
    return refused(
      'RecordTooLarge',
      `the names of the removed fields may have ${REMOVED_CHARACTERS_MAX} characters`,
    );
  return undefined;
}

export function problemOfContent(
  app: App,
  topic: AnyTopic,
  { key, value, headers }: Content,
): string | undefined {
  if (key === null && topic.keep === 'latest')
    return `${topic.name} has rows, so a record needs a key`;
  if (value === null && !topic.tombstones) return `a record of ${topic.name} needs a value`;
  if (headers.some((header) => header.key.toLowerCase().startsWith(RESERVED_HEADERS)))
    return `headers that begin with "${RESERVED_HEADERS}" are reserved`;
  return (key === null ? undefined : problemOfKey(key)) ?? problemOfValue(app, topic, value);
}

export function problemOfValue(
  app: App,
  topic: AnyTopic,
  value: Uint8Array | null,
): string | undefined {
  if (value === null) return undefined;
  if (isJson(topic)) return problemOfJson(value, app.limits.jsonDepth);
  const isText = topic.value.format?.serde === 'string';
  return isText && !isUtf8(value) ? 'the value is not UTF-8' : undefined;
}

const isJson = (topic: AnyTopic): boolean => topic.value.format?.serde === 'json';
const parse = (bytes: Uint8Array | null | undefined): unknown =>
  bytes && JSON.parse(utf8Decode(bytes));

/** A write while it is judged. Each step calls the next, at once if it has all that it needs. */
interface Case {
  readonly judge: Judge;
  readonly write: UserWrite;
  readonly topic: AnyTopic;
  readonly rules: MatchedRules;
  readonly row: LogRecord | undefined;
  readonly shape: JsonShape | undefined;
  /** What would be stored. */
  readonly value: Uint8Array | null;
  /** What the rule sees of the value, and of the row. */
  seen: unknown;
  previous: Write<unknown, never>['previous'];
  userId: string;
}

type Judged = Soon<Accepted | Refused>;

/** For a user who may read the room, and a value without a `problemOfValue`. Fails with `RuleFailed`. */
export function judgeWrite(judge: Judge, write: UserWrite, row: LogRecord | undefined): Judged {
  const { services, allowance } = judge;
  const { app } = services;
  const topic = app.topics.get(write.topic)!;
  const rules = app.rulesOf(write.room)!;
  if (!rules.write.has(topic.name)) return refused('NotAllowed', MAY_NOT_WRITE);
  const shape = write.value && isJson(topic) ? shapeOf(write.value) : undefined;
  const ofRow = row?.value ? workOf(topic, row.value) : 0;
  // An update parses the row to merge it, and again as the new value.
  const work = (shape?.values ?? 0) / VALUES_PER_RECORD + ofRow * (write.removed ? 2 : 1);
  allowance.take('work', work);
  const value = valueOf(app, topic, write, row);
  if (value !== null && 'reason' in value) return value;
  const it: Case = {
    judge,
    write,
    topic,
    rules,
    row,
    shape,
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
  const isParsed = !topic.value.format!.hasSchema && write.removed === undefined;
  const written = isParsed ? it.seen : parse(write.value);
  if (countFields(written) < shape.fields)
    return refused('InvalidRecord', 'an object in the value has the same name twice');
  const isShown = value === null || isParsed || showsAll(written, it.seen);
  return andThen(isShown ? undefined : whyHiddenIn(it, written), it, withFields);
}

const whyHiddenIn = (
  { judge, topic, row, value, seen }: Case,
  written: unknown,
): Promise<string | undefined> =>
  whyHidden({
    written,
    seen,
    whole: () => parse(value),
    stored: () => parse(row?.value),
    convert: (probed) => converted(judge, topic, probed),
  });

function withFields(it: Case, whyNotShown: string | undefined): Judged {
  if (whyNotShown !== undefined) return refused('SchemaMismatch', whyNotShown);
  return andThen(it.row && decoded(it.judge.services, it.topic, it.row.value), it, withRow);
}

function withRow(it: Case, stored: Decoded | undefined): Judged {
  const { write, topic, row } = it;
  // To show the rule no row would let anybody replace this one.
  if (stored !== undefined && 'reason' in stored)
    return refused('SchemaMismatch', `the stored row does not fit: ${stored.reason}`);
  it.previous = row && { value: stored!.value!, author: row.author, timestampMs: row.timestampMs };
  const problem =
    write.key === null ? undefined : topic.problemOfRow?.(write.key, it.seen, it.previous?.value);
  if (problem !== undefined) return refused('InvalidRecord', problem);
  return andThen(it.judge.user(), it, withUser);
}

function withUser(it: Case, user: User): Judged {
  const { judge, topic, rules, row, seen, previous } = it;
  const { room, key, headers } = it.write;
  const rule = rules.write.get(topic.name)!;
  const subject = { room, params: rules.params, key, value: seen, headers, previous };
  const invoke = (): ReturnType<typeof rule> => rule(user, subject);
  const question = { rule, room, usualReason: MAY_NOT_WRITE, about: row?.offset, invoke };
  it.userId = user.id;
  return andThen(judge.asker.whyRefused('write', question), it, withVerdict);
}

function withVerdict(it: Case, reason: string | undefined): Judged {
  if (reason !== undefined) return refused('NotAllowed', reason);
  const { judge, write, topic, value } = it;
  const isDeletion = value === null && topic.keep === 'latest';
  const { quotas } = judge.services;
  return quotas === undefined || isDeletion
    ? { value, headers: write.headers }
    : reserve(it, quotas);
}

async function reserve(it: Case, quotas: Quotas): Promise<Accepted | Refused> {
  const { judge, row, value, userId } = it;
  const { room, key, headers } = it.write;
  const bytes = storedBytesOf({ key, value, headers });
  const roomBytes = bytes - (row ? storedBytesOf(row) : 0);
  const userBytes = row?.author === userId ? roomBytes : bytes;
  const growth = { room, userId, roomBytes, userBytes, allowance: judge.allowance };
  const reservation = await quotas.reserve(growth);
  if ('reason' in reservation) return reservation;
  judge.onReserved(reservation);
  return { value, headers };
}

/** In records. */
const workOf = (topic: AnyTopic, value: Uint8Array): number =>
  value.length / BYTES_PER_RECORD + (isJson(topic) ? shapeOf(value).values / VALUES_PER_RECORD : 0);

/** What would be stored. */
function valueOf(
  { limits }: App,
  topic: AnyTopic,
  write: UserWrite,
  row: LogRecord | undefined,
): Uint8Array | null | Refused {
  let { value } = write;
  if (write.removed !== undefined) {
    if (row === undefined && !topic.hasSets)
      return refused('RowMissing', 'the row does not exist any more');
    try {
      value = topic.hasSets
        ? applySetPatch(row?.value, value!, write.removed)
        : applyPatch(row!.value!, value!, write.removed);
    } catch (error) {
      return refused('InvalidRecord', `the fields cannot be merged: ${messageOf(error)}`);
    }
  }
  let bytes = (value?.length ?? 0) + utf8Length(write.key ?? '');
  for (const header of write.headers) bytes += utf8Length(header.key) + (header.value?.length ?? 0);
  if (bytes <= limits.recordBytes) return value;
  const reason = `the record has ${bytes} bytes, and may have ${limits.recordBytes}`;
  return refused('RecordTooLarge', reason);
}

async function converted(
  { services, allowance }: Judge,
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

function decoded(services: Services, topic: AnyTopic, bytes: Uint8Array | null): Soon<Decoded> {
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
