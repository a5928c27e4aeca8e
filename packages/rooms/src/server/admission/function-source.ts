/** Reads the source of an app's function, for paths-read.ts and fields-read.ts. */

/** The groups are the only parameter without parentheses, or the list within them, and the body. */
const FUNCTION =
  /^(?:([\w$]+)\s*=>|(?:function\b)?\s*[\w$]*\s*\(([^()]*)\)\s*(?:=>|(?=\{)))\s*([^]*)$/;
/** These reach an argument without its name, as an escape in a name does. */
const INDIRECT = /\b(?:arguments|eval)\b|\[native code\]|\\u/;
const NAME = /[\p{ID_Continue}$]+/gu;
/** `.name` or `['name']`, each also behind `?.`. The second or the third group is the name. */
const MEMBER =
  /\s*(?:(?:\?\.\s*)?\[\s*(['"`])([^'"`\\$]*)\1\s*\]|\??\.\s*([\p{ID_Continue}$]+))/guy;

export interface FunctionSource {
  /** The list without its parentheses. */
  readonly parameters: string;
  readonly body: string;
}

/** A place at which the body has the name of a variable. */
export interface Use {
  readonly variable: string;
  /** The properties that it reads there, each of the one before. */
  readonly members: readonly string[];
  /** The body in front of the variable, and behind the members. */
  readonly before: string;
  readonly after: string;
}

/** Undefined unless the source shows each use of the arguments. */
export function sourceOf(given: (...args: never[]) => unknown): FunctionSource | undefined {
  const source = Function.prototype.toString.call(given);
  const [, bare, listed = bare, body] = FUNCTION.exec(source) ?? [];
  return body === undefined || INDIRECT.test(source) ? undefined : { parameters: listed!, body };
}

export function* usesIn(body: string, isVariable: (name: string) => boolean): Generator<Use> {
  for (const { 0: variable, index } of body.matchAll(NAME)) {
    if (!isVariable(variable)) continue;
    const members: string[] = [];
    let end = index + variable.length;
    for (const [text, , literal, name = literal!] of body.slice(end).matchAll(MEMBER)) {
      // A method such as `hasOwnProperty` gets the whole object.
      if (name in Object.prototype) break;
      members.push(name);
      end += text.length;
    }
    yield { variable, members, before: body.slice(0, index), after: body.slice(end) };
  }
}
