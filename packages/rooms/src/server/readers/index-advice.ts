/** Tells the developer which index would spare a filter most of its scan. */
import type { AnyTopic } from '../../app/rules.ts';
import { ABOVE, partsOf } from '../../queries/index-key.ts';
import { isList } from '../../queries/paths.ts';
import { testsIn, type Predicate } from '../../queries/predicate.ts';
import type { Selection } from '../../queries/selection.ts';
import type { Services } from '../services.ts';

/** Each is given once. Pages choose their filters, so there is a limit for each table. */
const ADVICE_MAX = 32;

const givenByTable = /*@__PURE__*/ new WeakMap<AnyTopic, Set<string>>();

/** The fields that must have one of some values. */
function equalFieldsIn(predicate: Predicate): string[] {
  if (predicate[0] === 'in') return [predicate[1]];
  return predicate[0] === 'and' ? (predicate.slice(1) as Predicate[]).flatMap(equalFieldsIn) : [];
}

/** Undefined if no index can serve the filter in the query's order. */
export function betterIndexFor({
  fields,
  prefixes,
  ranges,
  filter,
}: Selection): string[] | undefined {
  const [from = '', to = ''] = ranges[0] ?? [];
  const parts = partsOf((prefixes?.[0] ?? '') + from) ?? [];
  const equalCount = parts.length - (from === '' || to === from + ABOVE ? 0 : 1);
  const added = [...new Set(equalFieldsIn(filter!))].filter((it) => !fields.includes(it));
  // An index has at most one list.
  const list = fields.some(isList) ? undefined : added.find(isList);
  const possible = added.filter((it) => !isList(it) || it === list);
  if (possible.length === 0) return undefined;
  return [...fields.slice(0, equalCount), ...possible, ...fields.slice(equalCount)];
}

/** For a selection whose cursor `isWasteful`. Undefined for a mere search, which no index would help. */
export function indexAdviceFor(selection: Selection): string | undefined {
  const tests = testsIn(selection.filter!);
  if (tests.length === 0) return undefined;
  const better = betterIndexFor(selection);
  const filtered = [...new Set(tests.map(([, field]) => field))].join(', ');
  return better
    ? `add the index ${JSON.stringify(better)}, and move its fields from \`filter\` to \`where\``
    : `store the result of the filter on ${filtered} in a field, and index that`;
}

export function adviseIndex({ logger }: Services, table: AnyTopic, selection: Selection): void {
  const advice = indexAdviceFor(selection);
  if (advice === undefined) return;
  const given = givenByTable.get(table) ?? new Set<string>();
  givenByTable.set(table, given);
  if (given.has(advice) || given.size >= ADVICE_MAX) return;
  given.add(advice);
  logger.warn('a query reads far more rows than its filter lets through', {
    topic: table.name,
    advice,
  });
}
