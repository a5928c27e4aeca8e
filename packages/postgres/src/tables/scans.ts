/**
 * Finds where a query reads tables, and the equalities that limit which of their rows matter. What is not understood
 * gives no link, which costs time and never a change.
 */
import { allNodesOf, nodesOf, type Node, type Value } from './node-tree.ts';

/** One mention of a table. A view or a `with` query has its own for each use. */
export interface Scan {
  readonly oid: string;
}

export interface Operand {
  readonly scan: Scan;
  readonly column: number;
  /** Oids of types, the innermost first. */
  readonly casts: readonly string[];
  /** Whether equal values were merged on the way, as by `group by`. */
  readonly isMerged: boolean;
}

/** If the operator is an equality, the result stays the same without those rows of `limited` that match no row of `by`. */
export interface Link {
  readonly limited: Operand;
  readonly by: Operand;
  readonly isLimitedLeft: boolean;
  /** Whether the right operand is an array. */
  readonly isAny: boolean;
  readonly operator: string;
  readonly collation: string;
}

export interface Reading {
  /** The first is the table of the outermost query. */
  readonly scans: readonly Scan[];
  readonly links: readonly Link[];
  /** The columns of that table in each result column. 0 is the whole row. */
  readonly columns: readonly ReadonlySet<number>[];
}

interface Level {
  readonly query: Node;
  readonly outer: Level | undefined;
  /** By their number in the range table. */
  readonly items: Map<number, Item>;
  readonly sublinks: Map<Node, Level>;
}

type Item = Scan | Level;

const RANGE = { relation: '0', subquery: '1', with: '6' };
const JOIN = { inner: '0', left: '1', right: '3' };
const SUBLINK = { exists: '0', any: '2', scalar: '4' };
const IMPLICIT_CAST = '2';
/** Postgres 14 has the second name. */
const WHEN = ['CASEWHEN', 'WHEN'];
const TEXT = '25';
const LEVELS_MAX = 1000;

const above = (level: Level, count: Value | undefined): Level =>
  Number(count) === 0 ? level : above(level.outer!, String(Number(count) - 1));

const rangeOf = (level: Level, number: Value | undefined): Node =>
  nodesOf(level.query.rtable)[Number(number) - 1]!;

const targetOf = (level: Level, number: number): Node | undefined =>
  nodesOf(level.query.targetList)[number - 1];

/** Only casts that fail for no value: a finder also applies them to rows that the query would skip. */
function castOf(node: Node): { inner: Node; type: string } | undefined {
  const ofElement = nodesOf(node.elemexpr)[0] ?? node;
  if (ofElement.is === 'RELABELTYPE' || (node.is === 'COERCEVIAIO' && node.resulttype === TEXT))
    return { inner: node.arg as Node, type: node.resulttype as string };
  const args = nodesOf(node.args);
  if (node.is === 'FUNCEXPR' && node.funcformat === IMPLICIT_CAST && args.length === 1)
    return { inner: args[0]!, type: node.funcresulttype as string };
  return undefined;
}

/**
 * The column whose value an expression has, unless it is null. With `filtered`: the columns within these items to which a
 * filter on the expression can be moved. `list` is the subquery of the `in` that is being read.
 */
function operandsOf(node: Node, level: Level, filtered?: readonly Item[], list?: Level): Operand[] {
  const cast = castOf(node);
  if (cast)
    return operandsOf(cast.inner, level, filtered, list).map((it) => ({
      ...it,
      casts: [...it.casts, cast.type],
    }));
  if (node.is === 'PARAM' && list) return resultsOf(list, Number(node.paramid), !!filtered);
  if (node.is === 'SUBLINK' && node.subLinkType === SUBLINK.scalar && !filtered)
    return resultsOf(level.sublinks.get(node)!, 1, false);
  const column = Number(node.varattno);
  if (node.is !== 'VAR' || !(column > 0)) return [];
  const home = above(level, node.varlevelsup);
  // Since Postgres 18 a grouped column is a reference to the list of `group by`.
  const grouped = nodesOf(rangeOf(home, node.varno).groupexprs)[column - 1];
  if (grouped) return operandsOf(grouped, home, filtered);
  const item = home.items.get(Number(node.varno));
  if (!item || filtered?.includes(item) === false) return [];
  if ('query' in item) return resultsOf(item, column, !!filtered);
  return [{ scan: item, column, casts: [], isMerged: false }];
}

function resultsOf(level: Level, column: number, isFiltered: boolean): Operand[] {
  const { query } = level;
  const target = targetOf(level, column);
  if (!target) return [];
  const expression = target.expr as Node;
  if (!isFiltered) return query.setOperations ? [] : operandsOf(expression, level);
  const isIn = (clause: Value | undefined): boolean =>
    nodesOf(clause).some((it) => it.tleSortGroupRef === target.ressortgroupref);
  const dependsOnOtherRows =
    query.limitCount !== null ||
    query.limitOffset !== null ||
    query.groupingSets !== null ||
    (query.distinctClause !== null && !isIn(query.distinctClause)) ||
    nodesOf(query.windowClause).some((it) => !isIn(it.partitionClause));
  if (dependsOnOtherRows) return [];
  const items = [...level.items.values()];
  const hasSameType = (branch: Level): boolean =>
    (targetOf(branch, column)!.expr as Node).vartype === expression.vartype;
  const operands = query.setOperations
    ? (items as Level[]).filter(hasSameType).flatMap((it) => resultsOf(it, column, true))
    : operandsOf(expression, level, items);
  const merges =
    query.groupClause ?? query.distinctClause ?? query.windowClause ?? query.setOperations;
  return merges ? operands.map((it) => ({ ...it, isMerged: true })) : operands;
}

/** `views` has the query of each view by its oid. */
export function readingOf(outermost: Node, views: ReadonlyMap<string, Node>): Reading {
  const scans: Scan[] = [];
  const links: Link[] = [];
  const columns: Set<number>[] = [];
  const conditions: { node: Value | undefined; level: Level; filtered: Item[] }[] = [];
  let levels = 0;

  function enter(query: Node, outer?: Level): Level {
    if (++levels > LEVELS_MAX)
      throw new RangeError(`the expressions have more than ${LEVELS_MAX} subqueries`);
    const level: Level = { query, outer, items: new Map(), sublinks: new Map() };
    const { jointree, setOperations, targetList, rtable, cteList: _, ...rest } = query;
    join((setOperations ?? jointree) as Node, level);
    for (const target of nodesOf(targetList)) {
      if (query === outermost) columns.push(new Set());
      visit(target, level);
    }
    visit(Object.values(rest), level);
    for (const range of nodesOf(rtable)) visit({ ...range, subquery: null }, level);
    return level;
  }

  function itemOf(range: Node, level: Level): Item | undefined {
    if (range.rtekind === RANGE.subquery) return enter(range.subquery as Node, level);
    if (range.rtekind === RANGE.with && range.self_reference === 'false') {
      const home = above(level, range.ctelevelsup);
      const named = nodesOf(home.query.cteList).find((it) => it.ctename === range.ctename)!;
      const inner = enter(named.ctequery as Node, home);
      return named.cterecursive === 'false' ? inner : undefined;
    }
    if (range.rtekind !== RANGE.relation) return undefined;
    const oid = range.relid as string;
    if (views.has(oid)) return enter(views.get(oid)!);
    scans.push({ oid });
    return scans.at(-1);
  }

  function join(node: Node, level: Level): Item[] {
    if (node.is === 'RANGETBLREF') {
      const item = itemOf(rangeOf(level, node.rtindex), level);
      if (item) level.items.set(Number(node.rtindex), item);
      return item ? [item] : [];
    }
    const sides = [node.fromlist, node.larg, node.rarg]
      .flatMap(nodesOf)
      .map((it) => join(it, level));
    const byType = { [JOIN.inner]: sides.flat(), [JOIN.left]: sides[1], [JOIN.right]: sides[0] };
    const filtered = byType[node.is === 'JOINEXPR' ? (node.jointype as string) : JOIN.inner] ?? [];
    visit(node.quals, level);
    conditions.push({ node: node.quals, level, filtered });
    return sides.flat();
  }

  function visit(value: Value | undefined, level: Level): void {
    for (const node of nodesOf(value)) {
      const { subselect, ...rest } = node;
      if (subselect) level.sublinks.set(node, enter(subselect as Node, level));
      if (WHEN.includes(node.is)) conditions.push({ node: node.expr, level, filtered: [] });
      if (node.is === 'VAR' && above(level, node.varlevelsup).query === outermost)
        columns.at(-1)!.add(Number(node.varattno));
      visit(Object.values(rest), level);
    }
  }

  /** For a condition in which null counts as false, and without which rows of `filtered` have no effect. */
  function link(value: Value | undefined, level: Level, filtered: Item[], list?: Level): void {
    for (const node of nodesOf(value)) {
      const inner = level.sublinks.get(node);
      if (node.boolop === 'and') link(node.args, level, filtered, list);
      if (node.boolop === 'or' && !list) link(node.args, level, []);
      if (node.subLinkType === SUBLINK.any) link(node.testexpr, level, filtered, inner);
      if (inner && node.subLinkType === SUBLINK.exists) {
        const { hasAggs, havingQual, groupingSets, jointree } = inner.query;
        if (hasAggs === 'false' && !havingQual && !groupingSets)
          link((jointree as Node).quals, inner, filtered);
      }
      const isAny = node.is === 'SCALARARRAYOPEXPR' && node.useOr === 'true';
      const args = nodesOf(node.args);
      if ((node.is !== 'OPEXPR' && !isAny) || args.length !== 2) continue;
      const test = { isAny, operator: node.opno as string, collation: node.inputcollid as string };
      for (const side of [0, 1])
        for (const limited of operandsOf(args[side]!, level, filtered, list))
          for (const by of operandsOf(args[1 - side]!, level, undefined, list))
            links.push({ ...test, limited, by, isLimitedLeft: side === 0 });
    }
  }

  enter(outermost);
  for (const { node, level, filtered } of conditions) link(node, level, filtered);
  return { scans, links, columns };
}

export const relationsIn = (query: Node): string[] =>
  allNodesOf(query).flatMap((it) => (it.rtekind === RANGE.relation ? [it.relid as string] : []));
