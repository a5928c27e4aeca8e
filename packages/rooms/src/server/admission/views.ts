/** What a user sees of a row. Whatever goes wrong here hides the row. */
import { lifted, withVersion } from '@odradek/client/versions';
import { utf8Decode } from '@odradek/protocol/core';
import { parentLinkOf, type ParentLink } from '../../app/child-of.ts';
import type { AnyTopic, User, ViewRule, ViewedRow, Visibility } from '../../app/rules.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { tableOf, topicOrTable } from '../../app/tables.ts';
import { joinName, keyInTable, splitName } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { VIEW_HEADER } from '../../records/keys.ts';
import { fieldsOf, joinFields } from '../../records/patch.ts';
import { beginCollecting, endCollecting } from '../../refusals/ledger.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { parentForRule } from './parent-fields.ts';
import { parentFinder } from './parent-rows.ts';
import { lacksField } from './schema-fields.ts';

/** How many different parts of one record are kept for further users. */
const PARTS_MAX = 8;

const UNFIT = 'a row is hidden from all users, because its view cannot read it';
const FAILED = 'a view has failed, so the row is hidden';
const UNKNOWN = 'a view names a field that rows cannot have, so the whole row is hidden';
const REQUIRED =
  'a view hides a field that the schema requires, so the whole row is hidden: make the field optional';

/** Takes a row with its stored key. Undefined hides it. A tombstone is hidden, because its key may be. */
export type View = (row: LogRecord) => LogRecord | undefined;

export interface Sight {
  readonly shown: LogRecord;
  /** Also for a field that the row lacks. Undefined if the user sees the whole row. */
  readonly hides?: (field: string) => boolean;
}

type Viewing = Pick<Services, 'app' | 'warnings' | 'logs'>;

interface Parsed {
  /** In the server's version. */
  readonly bytes: Uint8Array;
  readonly value: unknown;
  fields?: readonly (readonly [name: string, text: string])[];
  /** By a digit for each field, which says whether it is hidden. */
  parts?: Map<string, LogRecord>;
}

const parsedRows = /*@__PURE__*/ new WeakMap<LogRecord, Parsed>();

/** Undefined if there is no rule, so that all is shown. A table that the app lacks shows nothing. */
export function viewOf(
  services: Viewing,
  user: User,
  room: string,
  topic: string,
  table: string,
): View | undefined {
  const see = sightOf(services, user, room, topic, table);
  return see && ((row) => see(row)?.shown);
}

/** As `viewOf`, and says which fields are hidden. */
export function sightOf(
  services: Viewing,
  user: User,
  room: string,
  topic: string,
  table: string,
): ((row: LogRecord) => Sight | undefined) | undefined {
  const { app, warnings } = services;
  const name = joinName(topic, table);
  const described = tableOf(app, topic, table);
  const rules = app.rulesOf(room);
  if (rules === undefined || (table && described === undefined)) return () => undefined;
  const rule = rules.view?.get(name);
  if (rule === undefined) return undefined;
  const { params } = rules;
  const link = parentLinkOf(rule);
  const parentOf = link && visibleParents(services, user, room, link);
  return (row) => {
    if (row.value === null || row.key === null) return undefined;
    const key = keyInTable(row.key);
    let problem = UNFIT;
    try {
      const parsed = parsedOf(described!, row);
      problem = FAILED;
      const subject = { room, params, key, value: parsed.value, author: row.author };
      if (parentOf !== undefined) {
        const parent = parentOf(row, subject.value);
        if (parent === undefined) return undefined;
        Object.assign(subject, { parent });
      }
      const verdict = verdictOf(rule, user, subject);
      if (typeof verdict === 'boolean') return verdict ? { shown: row } : undefined;
      const hides = hiddenBy(atOnce(verdict, 'a view'), parsed);
      problem = UNKNOWN;
      for (const field of verdict.except ?? []) checkField(described!, parsed, field);
      problem = REQUIRED;
      const shown = partOf(described!, row, parsed, hides);
      return verdict.except?.length === 0 ? { shown } : { shown, hides };
    } catch (error) {
      warnings.warn(problem, { topic: name, room, key, error }, name);
      return undefined;
    }
  };
}

/** The value that a view gets. Throws if the row does not fit. */
export const valueForView = (topic: AnyTopic, row: LogRecord): unknown =>
  parsedOf(topic, row).value;

/** The result takes a child and its value, and returns the parent for its rule, unless that is hidden or missing. */
function visibleParents(
  services: Viewing,
  user: User,
  room: string,
  link: ParentLink,
): (child: LogRecord, value: unknown) => object | undefined {
  const [topic, table] = splitName(link.parent.name);
  const find = parentFinder(services.logs.of(topic, room).partition, room, link);
  const see = sightOf(services, user, room, topic, table);
  const described = topicOrTable(services.app, link.parent.name)!;
  const valueOf = (row: LogRecord): unknown => valueForView(described, row);
  return (child, value) => {
    const parent = find(child, value);
    const isShown = parent !== undefined && (see === undefined || see(parent) !== undefined);
    return isShown ? parentForRule(link, parent, valueOf) : undefined;
  };
}

/** Throws if the view has called `refuse(…)`, with or without `return`. */
function verdictOf<P>(rule: ViewRule<User, P>, user: User, row: ViewedRow<unknown, P>): Visibility {
  const outer = beginCollecting();
  let verdict: Visibility;
  let hasRefused: boolean;
  try {
    verdict = rule(user, row);
  } finally {
    hasRefused = endCollecting(outer) !== undefined;
  }
  if (!hasRefused) return verdict;
  atOnce(verdict, 'a view');
  throw new TypeError('a view has called refuse(): to hide a row, write `return false`');
}

function atOnce(result: unknown, subject: string): unknown {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  throw new TypeError(`${subject} cannot be asynchronous`);
}

const checked = (topic: AnyTopic, bytes: Uint8Array): unknown =>
  atOnce(decodeOwnValue(topic.value, bytes, true), 'the schema of rows with a view');

function parsedOf(topic: AnyTopic, row: LogRecord): Parsed {
  let parsed = parsedRows.get(row);
  if (parsed === undefined) {
    const bytes = lifted(topic, row).value!;
    parsedRows.set(row, (parsed = { bytes, value: checked(topic, bytes) }));
  }
  return parsed;
}

function hiddenBy(verdict: unknown, parsed: Parsed): NonNullable<Sight['hides']> {
  const { only, except, ...unknown } = Object(verdict) as Record<string, unknown>;
  const names = only === undefined ? except : except === undefined && only;
  if (
    !Array.isArray(names) ||
    names.some((name) => typeof name !== 'string') ||
    Object.keys(unknown).length > 0
  )
    throw new TypeError(
      'a view must return true, false, { only: [fields] } or { except: [fields] }',
    );
  const fields = (parsed.fields ??= [...fieldsOf(parsed.bytes)]);
  if (only !== undefined) return (field) => !names.includes(field);
  // A name that only the schema's output has may stand for any stored field that the output lacks.
  const output = Object(parsed.value) as Record<string, unknown>;
  const stored = fields.map(([name]) => name);
  const mayBeRenamed = names.some((name) => output[name] !== undefined && !stored.includes(name));
  const hidden = mayBeRenamed ? [...names, ...stored.filter((name) => !(name in output))] : names;
  return (field) => hidden.includes(field);
}

function checkField(topic: AnyTopic, { bytes, value, fields }: Parsed, name: string): void {
  if (name in Object(value)) return;
  const stored = fields!.map(([field]) => field);
  if (!stored.includes(name) && lacksField(topic, name, bytes, stored))
    throw new RangeError(`${name} is no top-level field of ${topic.name}`);
}

function partOf(
  topic: AnyTopic,
  row: LogRecord,
  parsed: Parsed,
  hides: NonNullable<Sight['hides']>,
): LogRecord {
  const choice = parsed.fields!.map(([name]) => +hides(name)).join('');
  const parts = (parsed.parts ??= new Map());
  const known = parts.get(choice);
  if (known !== undefined) return known;
  const value = joinFields(parsed.fields!.filter(([name]) => !hides(name)));
  if (choice.includes('1')) checked(topic, value);
  const checksum = textHeader(VIEW_HEADER, hashOfText(utf8Decode(value)).toString(36));
  const part = row.with({ value, headers: withVersion([checksum], topic.version ?? 1) });
  if (parts.size < PARTS_MAX) parts.set(choice, part);
  return part;
}
