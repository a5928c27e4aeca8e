/** Follows the chain of parents that the views of a room declare with `childOf`. */
import { whyUnusable } from '../queries/index-problems.ts';
import { isList } from '../queries/paths.ts';
import { splitName } from '../queries/tables.ts';
import { parentLinkOf, type ParentLink } from './child-of.ts';
import type { AnyTopic, App, MatchedRules } from './rules.ts';
import { storingTopicOf, topicOrTable } from './tables.ts';

/** Each costs a further read for each row that a view is asked about. */
export const ANCESTORS_MAX = 4;

/** One table in a chain of parents. */
export interface Generation {
  /** Empty for the topic's own rows. */
  readonly table: string;
  readonly described: AnyTopic;
  /** Undefined for the last of the chain. */
  readonly link: ParentLink | undefined;
}

/** A table, then the table of its parents, and so on. */
export type Ancestry = readonly Generation[];

/** Takes `TOPIC/TABLE`, or the name of a topic. Undefined if its rows have no parents in this room. */
export function ancestryOf(
  app: App,
  views: MatchedRules['view'],
  name: string,
): Ancestry | undefined {
  if (parentLinkOf(views?.get(name)) === undefined) return undefined;
  const ancestry: Generation[] = [];
  for (let next: string | undefined = name; next !== undefined;) {
    const link = parentLinkOf(views!.get(next));
    ancestry.push({ table: splitName(next)[1], described: topicOrTable(app, next)!, link });
    next = link?.parent.name;
  }
  return ancestry;
}

/** A table whose rows have parents. */
export interface ChildTable {
  readonly described: AnyTopic;
  readonly link: ParentLink;
}

/** The tables whose rows have their parents in this table, which is named as for `ancestryOf`. */
export const childTablesOf = (app: App, views: MatchedRules['view'], name: string): ChildTable[] =>
  [...(views ?? [])].flatMap(([child, view]) => {
    const link = parentLinkOf(view);
    return link?.parent.name === name ? [{ described: topicOrTable(app, child)!, link }] : [];
  });

/** The tables above and below this one, without the topic's name. */
export function relativesOf(app: App, views: MatchedRules['view'], name: string): string[] {
  const above = ancestryOf(app, views, name)?.slice(1) ?? [];
  const below = [...(views?.keys() ?? [])].flatMap((other) => {
    const [own, ...ancestors] = ancestryOf(app, views, other) ?? [];
    return ancestors.some(({ described }) => described.name === name) ? [own!] : [];
  });
  return [...above, ...below].map(({ table }) => table);
}

/** The fields of the index that finds the children of a row. */
export const indexOfChildren = (child: AnyTopic, field: string): readonly string[] | undefined =>
  Object.values(child.indexes ?? {}).find((fields) => fields[0] === field && !fields.some(isList));

/** `topics` has the app's topics and tables by the names of their rules. Throws RangeError. */
export function checkParents(
  subject: string,
  views: NonNullable<MatchedRules['view']>,
  topics: ReadonlyMap<string, AnyTopic>,
): void {
  const known = new Set([...topics.values()].flatMap((it) => [it.name, storingTopicOf(it).name]));
  for (const [ruleName, child] of topics) {
    const link = parentLinkOf(views.get(child.name));
    if (link === undefined) continue;
    const { parent, field } = link;
    const invalid = (problem: string): RangeError =>
      new RangeError(`${subject}.${ruleName}: ${problem}`);
    if (storingTopicOf(parent).name !== storingTopicOf(child).name)
      throw invalid(`a parent must be in the same topic, but ${parent.name} is not`);
    if (!known.has(parent.name)) throw invalid(`\`topics\` lacks the parent ${parent.name}`);
    const chain = [child.name];
    for (let up: ParentLink | undefined = link; up; up = parentLinkOf(views.get(up.parent.name))) {
      const isCycle = chain.includes(up.parent.name);
      chain.push(up.parent.name);
      if (isCycle) throw invalid(`the parents form a cycle: ${chain.join(', ')}`);
    }
    if (chain.length > ANCESTORS_MAX + 1)
      throw invalid(`a chain may have ${ANCESTORS_MAX} parents, but is ${chain.join(', ')}`);
    const problem = whyUnusable(child.value, [field]);
    if (problem !== undefined) throw invalid(problem);
    if (indexOfChildren(child, field) === undefined)
      throw invalid(
        `${child.name} needs an index that begins with the parent's key, such as { byParent: ['${field}'] }`,
      );
  }
}
