/**
 * Tells from the source of a migration's function which fields of its row it can read. Running the function cannot prove
 * that it ignores a field, because it may look at a copy, or only at some rows. Its source can, if it is plain enough.
 */
import { sourceOf, usesIn } from './function-source.ts';

const IDENTIFIER = /^[\w$]+$/;
/** An item of a destructuring pattern, such as `name`, `name: other` or `name = ''`. */
const PATTERN_ITEM = /^([\w$]+)(?:\s*:\s*[\w$]+)?(?:\s*=\s*(?:[\w$.]+|''|""|\[\]))?$/;
const END_OF_STATEMENT = /^\s*[;}]/;
const INNER_FUNCTION = /=>|\bfunction\b/;

/** The start of an object literal, up to a spread at its top level. */
const SPREAD = String.raw`\{[^{}()[\]]*\.\.\.\s*`;
const SPREAD_IN_EXPRESSION = /*@__PURE__*/ new RegExp(String.raw`^\(\s*${SPREAD}$`);
const SPREAD_IN_RETURN = /*@__PURE__*/ new RegExp(String.raw`\breturn\s*${SPREAD}$`);

/**
 * Undefined if it may read any field, for example because it passes the row to another function.
 *
 * @param returnsRow - whether its result is the new row, so that a field which is copied there keeps its name
 */
export function fieldsReadBy(migrate: () => unknown, returnsRow: boolean): string[] | undefined {
  const source = sourceOf(migrate);
  if (source === undefined || /\bthis\b/.test(source.parameters + source.body)) return undefined;
  const through = (variable: string): string[] | undefined =>
    fieldsReadThrough(variable, source.body, returnsRow);
  const parameter = source.parameters.trim();
  if (parameter === '') return [];
  if (IDENTIFIER.test(parameter)) return through(parameter);
  if (!/^\{[^{}]*\}$/.test(parameter)) return undefined;
  const fields: string[] = [];
  for (const item of parameter.slice(1, -1).match(/[^,\s][^,]*/g) ?? []) {
    const rest = /^\.\.\.([\w$]+)\s*$/.exec(item)?.[1];
    const read = rest ? through(rest) : PATTERN_ITEM.exec(item.trim())?.slice(1);
    if (read === undefined) return undefined;
    fields.push(...read);
  }
  return fields;
}

/** Each use of the variable must name a field, or return the row or a copy of it to the migration. */
function fieldsReadThrough(
  variable: string,
  body: string,
  returnsRow: boolean,
): string[] | undefined {
  const fields: string[] = [];
  for (const { members, before, after } of usesIn(body, (name) => name === variable)) {
    if (members.length > 0) fields.push(members[0]!);
    else if (!returnsRow || !isReturned(before, after)) return undefined;
  }
  return fields;
}

/** Takes the body in front of the variable, and behind it. */
function isReturned(before: string, after: string): boolean {
  if (before === '') return after === '';
  if (SPREAD_IN_EXPRESSION.test(before)) return /^\s*\)$/.test(behindLiteral(after));
  const body = before + after;
  // What an inner function returns could be read afterwards.
  if (INNER_FUNCTION.test(body) && body.match(/\breturn\b/g)?.length !== 1) return false;
  if (SPREAD_IN_RETURN.test(before)) return END_OF_STATEMENT.test(behindLiteral(after));
  return /\breturn\s+$/.test(before) && END_OF_STATEMENT.test(after);
}

/** Takes the source behind a spread variable, and returns what follows the object literal. Empty if it cannot tell. */
function behindLiteral(source: string): string {
  if (!/^\s*[,}]/.test(source)) return '';
  let depth = 1;
  for (const { 0: brace, index } of source.matchAll(/[{}]/g)) {
    depth += brace === '{' ? 1 : -1;
    if (depth === 0) return source.slice(index + 1);
  }
  return '';
}
