/**
 * Every value passes here on its way into a room: its form, its version, its size, the schema, and unknown fields.
 * writers.ts says what differs between writers. A user's write goes on to its rule, and to metering.ts.
 */
import { versionOf, withVersion, type Valued } from '@odradek/client/versions';
import { describeExcess } from '@odradek/ports/errors';
import { utf8Encode, utf8Length } from '@odradek/protocol/core';
import type { AnyTopic, App } from '../../app/rules.ts';
import { storingTopicOf, tableOfRecord } from '../../app/tables.ts';
import { ITEMS_MAX, jsonOf } from '../../queries/index-key.ts';
import { isList, valuesAt } from '../../queries/paths.ts';
import { hideableIn } from '../../queries/row-keys.ts';
import { joinName, tableOfKey } from '../../queries/tables.ts';
import { countFields, shapeOf, type JsonShape } from '../../records/json.ts';
import type { Content } from '../../records/room-record.ts';
import { liftedUpdate, updatedRow } from '../../records/updates.ts';
import { ServerOutdated, type Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { Allowance } from '../users/allowance.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import {
  decoded,
  mismatch,
  parse,
  parsedForSchema,
  presentValue,
  refusalOf,
  uncheckedValue,
  type Decoded,
  type DecodeOptions,
} from './decode.ts';
import { withoutUnknownFields } from './drop-fields.ts';
import { withNumbersOf } from './exact-numbers.ts';
import { fieldOf, namesOf, showsAll, whyHidden, type Suspects } from './hidden-fields.ts';
import { VALUES_PER_RECORD, workOf } from './metering.ts';
import { isJson, problemOfContent, refused } from './validate-form.ts';
import type { WriterPolicy } from './writers.ts';

const FIELDS_LENGTH_MAX = 200;
/** Of one row in an index over a list, with its hidden places (queries/row-keys.ts). */
const INDEX_ENTRIES_MAX = 8 * ITEMS_MAX;

export interface Origin extends Pick<DecodeOptions, 'isUntimed'> {
  readonly services: Services;
  /** Is charged with the work, if a user has asked for it. */
  readonly allowance?: Allowance | undefined;
  /** Gets the fields that are left out of a write although the user may have chosen their values. The write may still be refused. */
  onLeftOut?(fields: readonly string[]): void;
  /** Gets a value before and after it has lost the fields that the schema lacks. */
  onDropped?(written: unknown, kept: unknown): void;
}

/** The row of a table has the name of its topic, and its stored key. */
export interface Candidate extends Content {
  readonly topic: string;
  readonly room: string;
  /** Set for an update. The value then has the changed fields. */
  readonly removed?: readonly string[] | undefined;
  /** The paths of the fields that have a default of the page's schema. Undefined if the writer does not tell. */
  readonly defaults?: readonly string[] | undefined;
  /** Whether the topic's own codec has just made the value, or a database has made it as JSON for a topic of JSON. */
  readonly isEncoded?: boolean;
  /** Set for an edit: the event with its present value. */
  readonly editedEvent?: Valued;
}

export interface Validated {
  /** What is to be stored. It keeps its version, so that the page that has written it can read it. */
  readonly content: Valued;
  /** The schema's output, for the rule. */
  readonly seen: unknown;
  /** Its input, if that is at hand. */
  readonly sent?: unknown;
}

/** Each step calls the next, at once if it has all that it needs. */
interface Validation extends Validated {
  readonly policy: WriterPolicy;
  readonly origin: Origin;
  readonly write: Candidate;
  readonly topic: AnyTopic;
  readonly row: Valued | undefined;
  readonly shape: JsonShape | undefined;
  /** That of `content`, in the server's version. */
  readonly value: Uint8Array | null;
  /** The value of the write, if it has been parsed for the schema. */
  readonly sent: unknown;
  seen: unknown;
}

type Verdict = MaybePromise<Validated | Refused>;

/** `row` is the one that the write replaces. Fails with `RuleFailed` if the schema hangs, or with `ServerOutdated`. */
export function validate(
  policy: WriterPolicy,
  origin: Origin,
  write: Candidate,
  row?: Valued,
): Verdict {
  const { app } = origin.services;
  const topic = tableOfWrite(app, write);
  const problem = problemOfContent(app, topic, write);
  return problem === undefined
    ? validateWellFormed(policy, origin, topic, write, row)
    : refused('InvalidRecord', problem);
}

/** As `validate`, for a user's write, whose form is checked when it arrives. `topic` is its table, if it has one. */
export function validateWellFormed(
  policy: WriterPolicy,
  origin: Origin,
  topic: AnyTopic,
  write: Candidate,
  row: Valued | undefined,
): Verdict {
  const { services, allowance } = origin;
  const isCurrent = versionOf(write) === (topic.version ?? 1);
  if (!isCurrent && policy.newer === 'wait') checkVersion(topic, write);
  if (row !== undefined) checkVersion(topic, row);
  const shape = policy.hasRule && write.value && isJson(topic) ? shapeOf(write.value) : undefined;
  if (policy.hasRule) {
    // An update parses the row to merge it, and again as the new value.
    const ofRow = row?.value ? workOf(topic, row.value) * (write.removed ? 2 : 1) : 0;
    allowance?.take('work', (shape?.values ?? 0) / VALUES_PER_RECORD + ofRow);
  }
  const content = write.removed === undefined ? write : merged(services, topic, write, row);
  if ('reason' in content) return content;
  // A value that may still lose fields is measured afterwards.
  const tooLarge =
    policy.unknownFields === 'refuse' && whyTooLarge(policy, services.app, write, content, row);
  if (tooLarge) return tooLarge;
  const isUnchecked =
    (!isCurrent && policy.newer === 'store' && isNewer(topic, write)) ||
    (write.isEncoded === true && !(isJson(topic) && topic.value.format!.hasSchema));
  const isAsSent = isCurrent && content === write;
  const value = isUnchecked
    ? null
    : isAsSent
      ? write.value
      : presentValue(services, topic, content);
  if (value !== null && 'reason' in value) return value;
  const sent = isAsSent && value && topic.value.schema ? parsedForSchema(topic, value) : undefined;
  const it: Validation = {
    policy,
    origin,
    write,
    topic,
    row,
    shape,
    content,
    value,
    sent,
    seen: undefined,
  };
  return andThen(decoded(services, topic, value, origin, sent), it, withValue);
}

/** The table, or else the topic. Throws `ServerOutdated` if the app lacks the table. */
export function tableOfWrite(app: App, { topic, key }: Pick<Candidate, 'topic' | 'key'>): AnyTopic {
  const table = tableOfRecord(app, topic, key);
  if (table !== undefined) return table;
  throw new ServerOutdated(`this server has no table ${joinName(topic, tableOfKey(key))}`);
}

export const isNewer = (topic: AnyTopic, record: Valued): boolean =>
  versionOf(record) > (topic.version ?? 1);

export function checkVersion(topic: AnyTopic, record: Valued | undefined): void {
  if (record !== undefined && isNewer(topic, record))
    throw new ServerOutdated(`${topic.name} has version ${topic.version ?? 1} on this server`);
}

/** The row that an update leaves. */
function merged(
  services: Services,
  topic: AnyTopic,
  { value, headers, removed = [] }: Candidate,
  row: Valued | undefined,
): Valued | Refused {
  if (row === undefined && !topic.hasSets)
    return refused('RowMissing', 'the row does not exist any more');
  try {
    return updatedRow(topic, row, { value, headers, removed });
  } catch (error) {
    // A row that is no object is the writer's mistake, not the app's.
    const { reason } =
      error instanceof SyntaxError ? mismatch(error) : refusalOf(services, topic, error);
    return refused('InvalidRecord', `the fields cannot be merged: ${reason}`);
  }
}

export function whyTooLarge(
  policy: WriterPolicy,
  app: App,
  write: Candidate,
  content: Valued,
  row: Valued | undefined,
): Refused | undefined {
  const valueBytes = content.value?.length ?? 0;
  let bytes = valueBytes + (write.key === null ? 0 : utf8Length(write.key));
  for (const { key, value } of content.headers) bytes += utf8Length(key) + (value?.length ?? 0);
  if (bytes <= app.limits.recordBytes) return undefined;
  const grows = valueBytes > (row?.value?.length ?? 0);
  if (
    policy.limited === 'sharedRows' &&
    !(grows && hasSharedRows(app, tableOfWrite(app, write), write.room))
  )
    return undefined;
  return refused(
    'RecordTooLarge',
    describeExcess('the record', bytes, 'limits.recordBytes', app.limits.recordBytes),
  );
}

function hasSharedRows(app: App, table: AnyTopic, room: string): boolean {
  const { name, keep } = storingTopicOf(table);
  const rules = app.rulesOf(room);
  if (keep !== 'latest' || rules === undefined) return false;
  const mutations = [...(app.mutations?.values() ?? [])];
  return (
    rules.write.has(table.name) ||
    mutations.some((it) => it.topic.name === name && rules.mutations?.has(it.name))
  );
}

function withValue(it: Validation, next: Decoded): Verdict {
  if ('reason' in next) return next;
  it.seen = next.value;
  // The rule would take JSON's null for the deletion of a row.
  if (it.policy.hasRule && it.seen === null && it.value !== null)
    return mismatch('the value is null');
  const tooLong = whyListTooLong(it);
  if (tooLong) return tooLong;
  return it.policy.unknownFields === 'refuse' ? refuseUnknown(it) : dropUnknown(it);
}

/** It depends on the schema alone, so that a refusal does not tell which hidden fields a row has. */
function itemsMaxIn(app: App, topic: AnyTopic, fields: readonly string[]): number {
  if (!Object.values(app.viewed ?? {}).some((names) => names.includes(topic.name)))
    return ITEMS_MAX;
  const hideable = hideableIn(topic.value, fields).filter((at) => !isList(fields[at]!));
  return Math.min(ITEMS_MAX, Math.floor(INDEX_ENTRIES_MAX / 2 ** hideable.length));
}

function whyListTooLong({ origin, topic, content, seen }: Validation): Refused | undefined {
  if (topic.indexes === undefined || content.value === null) return undefined;
  for (const fields of Object.values(topic.indexes)) {
    const list = fields.find(isList);
    if (list === undefined) continue;
    const { length } = valuesAt(seen ?? jsonOf(topic, content), list);
    const itemsMax = itemsMaxIn(origin.services.app, topic, fields);
    if (length <= itemsMax) continue;
    const subject = `the indexed list ${list}`;
    const limit =
      itemsMax < ITEMS_MAX
        ? 'the limit beside the optional fields of its index'
        : 'the fixed limit';
    const reason = describeExcess(subject, length, limit, itemsMax, 'items');
    return refused('RecordTooLarge', reason);
  }
  return undefined;
}

function refuseUnknown(it: Validation): Verdict {
  const { write, topic, shape, value, seen } = it;
  if (shape === undefined || shape.depth === 0) return it;
  const isParsed = !topic.value.format!.hasSchema && value === write.value;
  const sent = isParsed ? seen : (it.sent ?? parse(write.value));
  const isFlatObject = shape.depth === 1 && shape.fields > 0;
  if ((isFlatObject ? Object.keys(sent as object).length : countFields(sent)) < shape.fields)
    return refused('InvalidRecord', 'an object in the value has the same name twice');
  if (value === null || isParsed) return it;
  const written = writtenPart(it, sent);
  if (showsAll(written, seen)) return it;
  return andThen(whyHidden(suspectsIn(it, written)), it, unlessHidden);
}

const unlessHidden = (it: Validation, reason: string | undefined): Verdict =>
  reason === undefined ? it : refused('SchemaMismatch', reason);

function dropUnknown(it: Validation): Verdict {
  const { write, topic, value, seen } = it;
  const mayHide = value !== null && isJson(topic) && topic.value.format!.hasSchema;
  const written = mayHide ? writtenPart(it, it.sent ?? parse(write.value)) : undefined;
  if (!showsAll(written, seen)) return andThen(withoutUnknown(it, written), it, unlessTooLarge);
  return unlessTooLarge(it, it.content);
}

const unlessTooLarge = (
  { policy, origin, write, row, seen, sent }: Validation,
  content: Valued | Refused,
): Verdict =>
  'reason' in content
    ? content
    : (whyTooLarge(policy, origin.services.app, write, content, row) ?? { content, seen, sent });

async function withoutUnknown(it: Validation, written: unknown): Promise<Valued | Refused> {
  const { origin, write, topic, content } = it;
  const dropped = await withoutUnknownFields(topic, suspectsIn(it, written));
  if (!dropped.isComplete)
    return mismatch(
      `the schema of ${topic.name} renames too many fields to find unknown ones: use a schema with Standard JSON Schema, or write a smaller value`,
    );
  if (dropped.value === undefined) return content;
  origin.onDropped?.(written, dropped.value);
  // An update names its fields one by one, so an unknown one is a slip of any writer.
  if (it.policy.unknownFields === 'dropAndWarn' || write.removed !== undefined) {
    const fields = namesOf(written).filter((name) => fieldOf(dropped.value, name) === undefined);
    origin.services.warnings.warn(
      'a mutation or an update has written fields that the schema lacks, which are dropped',
      { topic: topic.name, fields: fields.join(', ').slice(0, FIELDS_LENGTH_MAX) },
    );
  }
  return {
    value: withNumbersOf(content.value!, utf8Encode(JSON.stringify(dropped.value))),
    headers: withVersion(content.headers, topic.version ?? 1),
  };
}

/** What the writer has sent, as the schema gets it. */
function writtenPart({ topic, write, value }: Validation, sent: unknown): unknown {
  const { removed } = write;
  if (versionOf(write) === (topic.version ?? 1)) return sent;
  if (removed === undefined) return parse(value);
  try {
    return parse(liftedUpdate(topic, { ...write, removed }, topic.version!).value);
  } catch {
    // The row is as old as the update, so it was migrated as a whole.
    return parse(value);
  }
}

const suspectsIn = (
  { origin, topic, row, value, seen }: Validation,
  written: unknown,
): Suspects => ({
  written,
  seen,
  whole: () => parse(value),
  stored: () => row && uncheckedValue(origin.services, topic, row),
  async convert(probed) {
    const bytes = utf8Encode(JSON.stringify(probed));
    origin.allowance?.take('work', workOf(topic, bytes));
    const result = await decoded(origin.services, topic, bytes, {
      isProbe: true,
      isUntimed: origin.isUntimed,
    });
    return 'reason' in result || result.value === null ? undefined : result;
  },
});
