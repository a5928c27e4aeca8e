/** Tells from the source of a function which parts of an argument it can read. Whatever is not plain counts as reading all. */

/** Names that lead into the argument. Everything below the last one may be read, so an empty path is the whole argument. */
export type Path = readonly string[];

type Rule = (...args: never[]) => unknown;

/** The groups are the only parameter without parentheses, or the list within them, and the body. */
const FUNCTION =
  /^(?:([\w$]+)\s*=>|(?:function\b)?\s*[\w$]*\s*\(([^()]*)\)\s*(?:=>|(?=\{)))([^]*)$/;
/** These reach an argument without its name, as an escape in a name does. */
const INDIRECT = /\b(?:arguments|eval)\b|\[native code\]|\\u/;
/** A list of parameters that has only names and patterns of objects, without defaults, rests or comments. */
const PLAIN_LIST = /^[\w$\s,:{}]*$/;
const NAME = /[\p{ID_Continue}$]+/gu;
const MEMBERS = /^(?:\s*\??\.\s*[\p{ID_Continue}$]+)*/u;
const WHOLE: readonly Path[] = [[]];

/** `position` counts the parameters from 0. */
export function pathsReadBy(rule: Rule, position: number): readonly Path[] {
  const source = Function.prototype.toString.call(rule);
  const [, bare, listed = bare, body] = FUNCTION.exec(source) ?? [];
  if (body === undefined || INDIRECT.test(source) || !PLAIN_LIST.test(listed!)) return WHOLE;
  const variables = variablesIn(listed!, position);
  const paths: Path[] = [];
  for (const { 0: name, index } of body.matchAll(NAME)) {
    const start = variables.get(name);
    if (start === undefined) continue;
    const members = MEMBERS.exec(body.slice(index + name.length))![0].match(NAME) ?? [];
    // A method such as `hasOwnProperty` gets the whole object.
    const method = members.findIndex((member) => member in Object.prototype);
    paths.push([...start, ...(method < 0 ? members : members.slice(0, method))]);
  }
  return paths;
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
