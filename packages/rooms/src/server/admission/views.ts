/** What a user sees of a row. Whatever goes wrong here hides the row. */
import { withVersion } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode } from '@odradek/protocol/core';
import { parentLinkOf, type ParentLink } from '../../app/child-of.ts';
import type { AnyTopic, User, ViewRule, ViewedRow, Visibility } from '../../app/rules.ts';
import { tableOf, topicOrTable } from '../../app/tables.ts';
import { joinName, keyInTable, splitName } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { HIDDEN_HEADER, VIEW_HEADER } from '../../records/keys.ts';
import { fieldsOf, joinFields } from '../../records/patch.ts';
import { beginCollecting, endCollecting } from '../../refusals/ledger.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { withoutComputedValues } from './computed-values.ts';
import { filledFields, type Choice } from './filled-fields.ts';
import { isNewer } from './gate.ts';
import {
  MovedField,
  UnknownField,
  choiceOf,
  hiddenNames,
  namesComputedField,
  shownNames,
} from './hidden-names.ts';
import { atOnce, isAllKnown, knownRowOf, outputOf, type KnownRow } from './known-row.ts';
import { checkLaterRow } from './later-rows.ts';
import { migratedFor } from './migrated-rows.ts';
import { parentForRule } from './parent-fields.ts';
import { parentFinder } from './parent-rows.ts';
import { warnOfUnreviewed } from './unreviewed-migrations.ts';
import { isJson } from './validate-form.ts';

/** How many different parts of one record are kept for further users. */
const PARTS_MAX = 8;

const UNFIT = 'a row is hidden from all users, because its view cannot read it';
const FAILED = 'a view has failed, so the row is hidden';
const UNKNOWN = 'a view names a field that rows cannot have, so the whole row is hidden';
const MOVED =
  'a view hides a field that the function of a migration may have moved, so the whole row is hidden: give `except` the new field too, or `only` the field that it comes from';
const REPLACED =
  'the function of a migration computes a shown field from a hidden one for some values, so once the row is written again, it is hidden or users get the result: hide that field too';
const UNTESTED =
  'the function of a migration accepts no made-up value for the hidden fields, so users may get what it computes from the real ones: give these fields two `examples` in the schema, or change them with `convert`';
const REUSED =
  'a view shows a name that a migration has given to another field, so that field is hidden: list the earlier field too, or use `except`';
const REQUIRED =
  'a view hides a field that the schema requires, so the whole row is hidden: make the field optional';

/** Takes a row with its stored key. Undefined hides it. A tombstone is hidden, because its key may be. */
export type View = (row: LogRecord) => LogRecord | undefined;

export interface Sight {
  readonly shown: LogRecord;
  /** Also for a field that the row lacks. Undefined if the user sees all fields that the app knows. */
  readonly hides?: (field: string) => boolean;
  /** Whether each field is hidden that the schema's output lacks. `hides` knows only those that this row has. */
  readonly hidesRenamed?: boolean;
  /** The shown fields that have other values than the real row, because a migration computes these from hidden ones. */
  readonly replaced?: readonly string[];
  /** As in `MigratedRow`. */
  readonly isUntested?: boolean | undefined;
  readonly row: KnownRow;
}

type Viewing = Pick<Services, 'app' | 'warnings' | 'logs'>;

/** What the views of all users share for one record. */
interface Parsed {
  readonly row: KnownRow;
  whole?: Sight;
  /** By what the view has returned. */
  parts?: Map<string, Sight>;
}

const parsedRows = /*@__PURE__*/ new WeakMap<LogRecord, Parsed>();

/**
 * Undefined if there is no rule, so that all is shown. A table that the app lacks shows nothing. `onNewerRow` is called
 * for a row that is hidden because it or its parent has a later version than the app.
 */
export function viewOf(
  services: Viewing,
  user: User,
  room: string,
  topic: string,
  table: string,
  onNewerRow?: () => void,
): View | undefined {
  const see = sightOf(services, user, room, topic, table, onNewerRow);
  return see && ((row) => see(row)?.shown);
}

/** As `viewOf`, and says which fields are hidden. */
export function sightOf(
  services: Viewing,
  user: User,
  room: string,
  topic: string,
  table: string,
  onNewerRow?: () => void,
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
  const parentOf = link && visibleParents(services, user, room, link, onNewerRow);
  return (row) => {
    if (row.value === null || row.key === null) return undefined;
    const key = keyInTable(row.key);
    let problem = UNFIT;
    try {
      const parsed = parsedOf(described!, row);
      problem = FAILED;
      const subject = { room, params, key, value: parsed.row.output, author: row.author };
      if (parentOf !== undefined) {
        const parent = parentOf(row, subject.value);
        if (parent === undefined) return undefined;
        Object.assign(subject, { parent });
      }
      const verdict = verdictOf(rule, user, subject);
      if (verdict === false) return undefined;
      if (verdict === true) return (parsed.whole ??= wholeSight(described!, row, parsed.row));
      const choice = choiceOf(atOnce(verdict, 'a view'));
      const parts = (parsed.parts ??= new Map<string, Sight>());
      const id = choice.kind + JSON.stringify(choice.names);
      warnOfUnreviewed(services, described!, choice, id);
      const known = parts.get(id);
      if (known !== undefined) return known;
      const sight = partialSight(described!, row, parsed.row, choice);
      if (parts.size < PARTS_MAX) parts.set(id, sight);
      const reused = choice.kind === 'only' ? choice.names.find(sight.hides!) : undefined;
      if (reused !== undefined) warnings.warn(REUSED, { topic: name, field: reused }, name);
      const field = sight.replaced?.[0];
      if (field !== undefined) warnings.warn(REPLACED, { topic: name, room, key, field }, name);
      if (sight.isUntested) warnings.warn(UNTESTED, { topic: name, room, key }, name);
      return sight;
    } catch (error) {
      if (isNewer(described!, row)) onNewerRow?.();
      warnings.warn(warningFor(error) ?? problem, { topic: name, room, key, error }, name);
      return undefined;
    }
  };
}

/** The value that a view gets. Throws if the row does not fit. */
export const valueForView = (topic: AnyTopic, row: LogRecord): unknown =>
  parsedOf(topic, row).row.output;

/** The result takes a child and its value, and returns the parent for its rule, unless that is hidden or missing. */
function visibleParents(
  services: Viewing,
  user: User,
  room: string,
  link: ParentLink,
  onNewerRow: (() => void) | undefined,
): (child: LogRecord, value: unknown) => object | undefined {
  const [topic, table] = splitName(link.parent.name);
  const find = parentFinder(services.logs.of(topic, room).partition, room, link);
  const see = sightOf(services, user, room, topic, table, onNewerRow);
  const described = topicOrTable(services.app, link.parent.name)!;
  const valueOf = (row: LogRecord): unknown => valueForView(described, row);
  return (child, value) => {
    const parent = find(child, value);
    if (parent !== undefined && isNewer(described, parent)) onNewerRow?.();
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

function parsedOf(topic: AnyTopic, record: LogRecord): Parsed {
  let parsed = parsedRows.get(record);
  if (parsed === undefined) {
    parsed = { row: knownRowOf(topic, record) };
    parsedRows.set(record, parsed);
  }
  return parsed;
}

/** For a view that has returned true. */
function wholeSight(topic: AnyTopic, record: LogRecord, row: KnownRow): Sight {
  if (isAllKnown(topic, row)) return { shown: record, row };
  return { shown: shownAs(topic, record, row.bytes, [], record.headers), row };
}

function partialSight(topic: AnyTopic, record: LogRecord, real: KnownRow, given: Choice): Sight {
  const { row, replaced, isUntested } = migratedFor(topic, real, given);
  const fields = [...fieldsOf(row.bytes)];
  const stored = fields.map(([name]) => name);
  const { kind } = given;
  const isTested = checkLaterRow(topic, row, stored, given);
  const names =
    kind === 'only' ? shownNames(topic, given.names) : hiddenNames(topic, row, stored, given.names);
  const hidesRenamed = kind === 'except' && namesComputedField(topic, row, stored, names);
  const sources = hidesRenamed ? stored.filter((name) => !(name in Object(row.output))) : [];
  const hides = (field: string): boolean =>
    kind === 'only' ? !names.includes(field) : names.includes(field) || sources.includes(field);
  const kept = fields.filter(([name]) => !hides(name));
  const cut = joinFields(kept);
  const isCut = kept.length < fields.length;
  const output = isCut ? outputWithout(topic, cut) : row.output;
  // `migratedFor` may have taken the hidden fields out already.
  const wholeOutput = isCut ? row.output : real.output;
  const bytes = withoutComputedValues(topic, { bytes: cut, output }, wholeOutput);
  const keptNames = bytes === cut ? kept.map(([name]) => name) : [...fieldsOf(bytes).keys()];
  const filled = filledFields(topic, { bytes, output }, keptNames, { kind, names });
  const shown = shownAs(topic, record, bytes, filled, []);
  return kind === 'except' && names.length === 0
    ? { shown, row: real }
    : {
        shown,
        hides,
        hidesRenamed,
        isUntested: isUntested || !isTested,
        replaced: replaced.filter((it) => !hides(it)),
        row: real,
      };
}

class RequiredField extends RangeError {}

/** Takes a row without its hidden fields. */
function outputWithout(topic: AnyTopic, bytes: Uint8Array): unknown {
  try {
    return outputOf(topic, bytes);
  } catch (cause) {
    throw new RequiredField(messageOf(cause), { cause });
  }
}

/** The checksum makes a page's digest differ from that of any other form of the same record. */
function shownAs(
  topic: AnyTopic,
  record: LogRecord,
  value: Uint8Array,
  filled: readonly string[],
  others: LogRecord['headers'],
): LogRecord {
  const names = filled.length === 0 ? '' : JSON.stringify(filled);
  const text = isJson(topic) ? utf8Decode(value) : value.join();
  const { version = 1 } = topic;
  // After a rollback the same text can come in an earlier version, which more pages can read.
  const checksum = hashOfText(text + names + (version > 1 ? version : ''));
  const headers = [textHeader(VIEW_HEADER, checksum.toString(36)), ...others];
  if (names !== '') headers.push(textHeader(HIDDEN_HEADER, names));
  return record.with({ value, headers: withVersion(headers, version) });
}

function warningFor(error: unknown): string | undefined {
  if (error instanceof UnknownField) return UNKNOWN;
  if (error instanceof MovedField) return MOVED;
  return error instanceof RequiredField ? REQUIRED : undefined;
}
