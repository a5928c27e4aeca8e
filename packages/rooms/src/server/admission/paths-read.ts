/** Tells from the source of a function which parts of an argument it can read. Whatever is not plain counts as reading all. */
import { sourceOf, usesIn, type Use } from './function-source.ts';

/** Names that lead into the argument. Everything below the last one may be read, so an empty path is the whole argument. */
export type Path = readonly string[];

type Rule = (...args: never[]) => unknown;

/** A list of parameters that has only names and patterns of objects, without defaults, rests or comments. */
const PLAIN_LIST = /^[\w$\s,:{}]*$/;
/** Such as `const { a, b: c } =`. An assignment would not do, because its result is the whole object. */
const DESTRUCTURING = /\b(?:const|let|var)\s*(\{[\w$\s,:{}]*\})\s*=\s*$/;
const END_OF_DECLARATION = /^\s*[;,}]|^[ \t\r]*\n\s*[\w$]/;
const WHOLE: readonly Path[] = [[]];

/** `position` counts the parameters from 0. */
export function pathsReadBy(rule: Rule, position: number): readonly Path[] {
  const source = sourceOf(rule);
  if (source === undefined || !PLAIN_LIST.test(source.parameters)) return WHOLE;
  const variables = variablesIn(source.parameters, position);
  return [...usesIn(source.body, (name) => variables.has(name))].flatMap((use) =>
    destructuredAt(use).map((rest) => [...variables.get(use.variable)!, ...use.members, ...rest]),
  );
}

function destructuredAt({ before, after }: Use): readonly Path[] {
  const pattern = END_OF_DECLARATION.test(after) ? DESTRUCTURING.exec(before)?.[1] : undefined;
  return pattern === undefined ? WHOLE : [...variablesIn(pattern, 0).values()];
}

/** The variables that one parameter of a plain list declares, each with the path of its value. */
function variablesIn(list: string, position: number): Map<string, Path> {
  const variables = new Map<string, Path>();
  const tokens = list.match(/[\w$]+|\S/g) ?? [];
  /** For each open pattern, the property that it is at. */
  const path: string[] = [];
  let parameter = 0;
  for (const [at, token] of tokens.entries()) {
    if (token === '{') path.push('');
    else if (token === '}') path.pop();
    else if (token === ',') parameter += path.length === 0 ? 1 : 0;
    else if (token !== ':') {
      if (path.length > 0 && tokens[at - 1] !== ':') path[path.length - 1] = token;
      if (tokens[at + 1] !== ':' && parameter === position) variables.set(token, [...path]);
    }
  }
  return variables;
}
