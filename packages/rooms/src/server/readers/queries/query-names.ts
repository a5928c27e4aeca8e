/** Finds out what a page asks for with the `topic` of a `follow` or a `check`. */
import type { App } from '../../../app/rules.ts';
import { tableOf, tablesOf } from '../../../app/tables.ts';
import { mismatchIn } from '../../../queries/comparisons.ts';
import { isCut } from '../../../queries/cut-keys.ts';
import { whyNoLink } from '../../../queries/relations/plan.ts';
import {
  SAMPLE_LINK,
  selectionOfChain,
  selectionOfLink,
  whyTooLarge,
  type Step,
} from '../../../queries/relations/steps.ts';
import { wholeTable, type Selection } from '../../../queries/selection.ts';
import { joinName, splitName } from '../../../queries/tables.ts';
import { mismatchOfGrouping } from '../../../queries/totals/selection.ts';
import {
  chainIn,
  headOf,
  nameOf,
  readBy,
  selectionIn,
  watchOf,
} from '../../../queries/virtual-topic.ts';
import { kindOfTopic } from '../../admission/actor-version.ts';
import type { Services } from '../../services.ts';
import { COSTS } from '../../users/accounts.ts';
import { warnOfAbsentTypes } from '../held-types.ts';
import { isValidChain } from './relations/valid-chain.ts';
import { isValid } from './valid-selection.ts';

/** A name is held as it is, and as both bounds of its ranges. */
const BYTES_PER_CHARACTER = 6;
/** The fields in a reason come from the page. */
const NAMED_LENGTH_MAX = 200;

export interface Query {
  readonly name: string;
  /** Undefined for the head. */
  readonly selection: Selection | undefined;
  /** For a relation, it is enough that one table of its chain has a view. */
  readonly isViewed: boolean;
  /** Of a relation: these tables. */
  readonly viewedTables?: readonly string[];
  /**
   * Whether it asks for all rows of a topic that has neither a table nor a view. Such a copy stands alone: no head ends its
   * changes, and it has a row with an empty key, too.
   */
  readonly isPlain: boolean;
  /** As in watch.ts. */
  readonly isWatch?: boolean;
  /** Its memory without any rows. */
  readonly bytes: number;
}

export interface NoQuery {
  readonly errorName: 'InvalidRequest' | 'Unavailable' | 'PageOutdated';
  readonly reason: string;
  /** As in `failed`. */
  readonly isLasting?: boolean;
}

export const topicIn = (name: string): string => name.split('?', 1)[0]!;

export const hasAnyView = ({ viewed = {} }: App): boolean =>
  Object.values(viewed).some((names) => names.length > 0);

/** Whether the topic or one of its tables has a view in the room. */
export const hasViews = (app: App, room: string, topic: string): boolean =>
  [...(app.rulesOf(room)?.view?.keys() ?? [])].some((name) => splitName(name)[0] === topic);

const OWN_ROWS = /*@__PURE__*/ wholeTable('');

/** It is held only until the page has caught up, and has no name or ranges of its own. */
export const plainQueryOf = (topic: string): Query => ({
  name: topic,
  selection: OWN_ROWS,
  isViewed: false,
  isPlain: true,
  bytes: COSTS.plainQuery,
});

/** Undefined for a topic of events, and for a topic that the app lacks. */
export function queryIn(
  services: Services,
  {
    room,
    topic: name,
    changes,
  }: { readonly room: string; readonly topic: string; readonly changes?: boolean },
): Query | NoQuery | undefined {
  const { app, logs } = services;
  const topic = topicIn(name);
  const { partition } = logs.of(topic, room);
  const isTopic = name === topic;
  if (!app.topics.has(topic)) return isTopic ? undefined : lacking(`the topic ${topic}`);
  if (!partition.hasRows || kindOfTopic(app, topic) !== undefined) {
    if (!isTopic) return invalid(`${topic} has no rows that can be queried`);
    return partition.hasRows ? plainQueryOf(topic) : undefined;
  }
  if (isTopic && !app.rulesOf(room)?.view?.has(topic) && tablesOf(app, topic).length === 0)
    return plainQueryOf(topic);
  if (name === headOf(topic))
    return { name, selection: undefined, isViewed: false, isPlain: false, bytes: COSTS.query };
  const watchPrefix = watchOf(topic, '');
  const isWatch = name.startsWith(watchPrefix) && changes !== false;
  const selection = parsed(
    topic,
    isWatch ? nameOf(topic, wholeTable(name.slice(watchPrefix.length))) : name,
  );
  if (selection === undefined) return invalid(`a query of ${topic} is malformed`);
  if (changes === false && selection.limit < Infinity)
    return invalid('a loop cannot follow a query');
  const chain = chainIn(selection);
  const excess = chain && whyTooLarge(chain);
  if (excess) return invalid(`a query of ${topic}: ${excess}`);
  const indexes = indexesOf(selection);
  for (const [at, index] of indexes.entries()) {
    const problem = problemOf(
      services,
      room,
      topic,
      at === 0 ? index : selectionOfLink(index, SAMPLE_LINK),
    );
    if (problem) return problem;
    const { field } = index as Step;
    // The steps of a sieve start from the root.
    const above = indexes[at < (chain?.length ?? 0) ? at - 1 : 0];
    const mismatch = field !== undefined && whyNoLink(tableOf(app, topic, above!.table)!, field);
    if (mismatch) return invalid(mismatch);
  }
  for (const filter of chain?.[0].sieve?.filters ?? []) {
    const problem = problemOf(services, room, topic, filter);
    if (problem) return problem;
  }
  const viewedTables = indexes
    .map(({ table }) => table)
    .filter((table) => app.rulesOf(room)?.view?.has(joinName(topic, table)));
  const rangeCount = indexes.reduce(
    (sum, it) => sum + it.ranges.length * (it.prefixes?.length ?? 1),
    0,
  );
  const bytes = COSTS.query + COSTS.range * rangeCount + BYTES_PER_CHARACTER * name.length;
  const isViewed = viewedTables.length > 0;
  return {
    name,
    selection,
    isViewed,
    isPlain: false,
    ...(isWatch && { isWatch }),
    ...(chain && { viewedTables }),
    bytes,
  };
}

/** What an answer reads: its selection, or all that its chain does. */
export function indexesOf(selection: Selection): readonly Selection[] {
  const chain = chainIn(selection);
  return chain ? readBy(chain) : [selection];
}

/** Why this server cannot read a selection. */
function problemOf(
  services: Services,
  room: string,
  topic: string,
  selection: Selection,
): NoQuery | undefined {
  const { table, fields } = selection;
  const { partition } = services.logs.of(topic, room);
  const fullName = joinName(topic, table);
  const described = tableOf(services.app, topic, table);
  const { formerIndexes } = services;
  const absent = (what: string): NoQuery => ({
    ...(formerIndexes.isGone(fullName, described ? fields : []) ? gone(what) : lacking(what)),
    isLasting: formerIndexes.isSettled,
  });
  if (described === undefined) return absent(`the table ${fullName}`);
  const indexes = [[], ...Object.values(described.indexes ?? {})].map((it) => JSON.stringify(it));
  if (!indexes.includes(JSON.stringify(fields)))
    return absent(`the index of ${fullName} over ${fields.join(', ').slice(0, NAMED_LENGTH_MAX)}`);
  const mismatch =
    mismatchIn(described, selection) ??
    (selection.grouping && mismatchOfGrouping(described, selection.grouping)) ??
    partition.whyUnstable(selection);
  if (mismatch !== undefined) return invalid(mismatch);
  warnOfAbsentTypes(services, partition, room, described, selection);
  return undefined;
}

const invalid = (reason: string): NoQuery => ({ errorName: 'InvalidRequest', reason });

const lacking = (what: string): NoQuery => ({
  errorName: 'Unavailable',
  reason: `this server has a version of the app without ${what}`,
});

const gone = (what: string): NoQuery => ({
  errorName: 'PageOutdated',
  reason: `the app no longer has ${what}: reload the page`,
});

/** Accepts only what `nameOf` makes of a valid selection. */
function parsed(topic: string, name: string): Selection | undefined {
  try {
    const selection = selectionIn(name);
    const chain = chainIn(selection);
    if (chain !== undefined)
      return isValidChain(chain) && name === nameOf(topic, selectionOfChain(chain))
        ? selection
        : undefined;
    const named = selection.limit === Infinity ? wholeTable(selection.table) : selection;
    if (!isValid(selection) || name !== nameOf(topic, named)) return undefined;
    const { fields, indexing, ranges, prefixes, filter } = selection;
    const isOfCutKeys =
      !(indexing ?? prefixes ?? filter) && ranges.flat().some((it) => isCut(it, fields.length));
    return isOfCutKeys ? { ...selection, indexing: 'cut' } : selection;
  } catch {
    return undefined;
  }
}
