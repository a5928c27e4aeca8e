/** Says how a server reads the tables of a query. */
import type { App } from '../../app/rules.ts';
import { tableOf } from '../../app/tables.ts';
import type { TableRead } from '../../operator/activity-report.ts';
import type { Predicate } from '../../queries/predicate.ts';
import { withPrefixes } from '../../queries/ranges.ts';
import type { Root, Rule, Sieve, Step } from '../../queries/relations/steps.ts';
import { wordsTestIn } from '../../queries/search/words.ts';
import type { Selection } from '../../queries/selection.ts';
import { joinName } from '../../queries/tables.ts';
import { chainIn } from '../../queries/virtual-topic.ts';
import { groupText, predicateText, rangesText } from './condition-text.ts';

const TEXT_LENGTH_MAX = 400;

const shortened = (text: string): string =>
  text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;

export function readsOf(app: App, topic: string, selection: Selection): TableRead[] {
  const [root, ...steps] = chainIn(selection) ?? [selection];
  const readOf = (it: Selection, result: string, where: string, filter: string): TableRead => ({
    table: joinName(topic, it.table),
    result: shortened(result),
    index: indexNameOf(app, topic, it),
    where: shortened(where) || undefined,
    filter: shortened(filter) || undefined,
  });
  return [
    readOf(root, resultOf(root), whereOf(root, root.fields), filterOf(topic, root)),
    ...steps.map((it) => readOf(it, resultOfStep(it), whereOfStep(it), filterOf(topic, it))),
  ];
}

/** A page names an index by its fields. */
function indexNameOf(app: App, topic: string, { table, fields }: Selection): string | undefined {
  if (fields.length === 0) return undefined;
  const indexes = Object.entries(tableOf(app, topic, table)?.indexes ?? {});
  return indexes.find(([, it]) => it.join('\n') === fields.join('\n'))?.[0] ?? fields.join(', ');
}

function resultOf({ limit, isDescending, grouping }: Selection): string {
  if (grouping) return grouping.by === undefined ? 'totals' : `totals by ${grouping.by}`;
  if (limit === 0) return 'count';
  if (limit === Infinity) return 'all rows';
  return `${isDescending ? 'last' : 'first'} ${limit === 1 ? 'row' : `${limit} rows`}`;
}

const resultOfStep = (step: Step): string =>
  step.field === undefined
    ? `${resultOf(step)} for each ${step.fields[0]}`
    : `parent by ${step.field}`;

/** The words of a search travel in the filter, but the app names them in `where`, and the index finds them. */
function whereOf({ prefixes, ranges, filter }: Selection, fields: readonly string[]): string {
  const words = wordsTestIn(filter);
  const range = rangesText([...fields, 'key'], withPrefixes(prefixes, ranges));
  return [words && predicateText(words), range].filter(Boolean).join(' and ');
}

function withoutWords(filter: Predicate | undefined): Predicate | undefined {
  if (wordsTestIn(filter) === undefined) return filter;
  return filter![0] === 'and' ? ['and', ...(filter!.slice(2) as Predicate[])] : undefined;
}

/** The ranges of a step begin behind the field that leads to it. */
const whereOfStep = (step: Step): string => whereOf(step, step.fields.slice(1));

function filterOf(topic: string, root: Root, isNested = false): string {
  const { sieve } = root;
  const filter = withoutWords(root.filter);
  const needsParentheses = isNested || (filter !== undefined && sieve !== undefined);
  const own = filter && predicateText(filter, needsParentheses);
  const related = sieve && ruleText(topic, sieve, sieve.rule, needsParentheses);
  return [own, related].filter(Boolean).join(' and ');
}

function ruleText(topic: string, sieve: Sieve, rule: Rule, isNested: boolean): string {
  switch (rule[0]) {
    case 'own':
      return filterOf(topic, sieve.filters[rule[1]]!, isNested);
    case 'exists': {
      const step = sieve.steps[rule[1]]!;
      const facts = [joinName(topic, step.table), whereOfStep(step), filterOf(topic, step)];
      const name = step.field === undefined ? 'hasChild' : 'hasParent';
      return `${name}(${facts.filter(Boolean).join(', ')})`;
    }
    default: {
      const [operator, ...members] = rule;
      const texts = members.map((it) => ruleText(topic, sieve, it, isNested || members.length > 1));
      return groupText(operator, texts, isNested);
    }
  }
}
