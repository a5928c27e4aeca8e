/**
 * Takes the expressions of an audience apart, so that two sets of options can be compared for what they show. It reads only
 * their text, because the tables that earlier options have read may be gone. What it does not understand stays one part.
 */
import type { Definition } from './declarations.ts';

/** The table of an audience, as it is now. */
export interface Shape {
  readonly name: string;
  readonly columns: readonly string[];
}

export interface Part {
  /**
   * - column: a name that the key or the value reads.
   * - field: the expression of the key, or of one field of the value.
   * - frame: what is left of the value without its fields, such as a condition. It is empty for a plain object.
   * - room: the expression of the room, or a name that it reads.
   */
  readonly kind: 'column' | 'field' | 'frame' | 'room';
  readonly text: string;
  /** Whether it computes something, and so may leave out rows or mask a value. */
  readonly mayConceal: boolean;
}

const TOKENS =
  /--.*|\/\*[^]*?\*\/|\be'(?:[^'\\]|\\[^]|'')*'|'(?:[^']|'')*'|"(?:[^"]|"")*"|(\$\w*\$)[^]*?\1|[\p{L}\p{N}_][\p{L}\p{N}_$]*|::|\|\||\S/giu;
const KEYWORDS = new Set(
  `all and any array as asc at between by case cross desc distinct else end exists false filter from full group having ilike in inner
  interval is join lateral left like limit not null on or order outer right select then true union using when where with`.split(
    /\s+/,
  ),
);
const BUILDS_OBJECT = /^"jsonb?_build_object$/;
const CONVERTS_ROW = /^"(to_jsonb?|row_to_json)$/;

/** A name begins with a quotation mark, and has none at its end. */
const isName = (token: string | undefined): boolean => token?.startsWith('"') === true;
const isLiteral = (token: string | undefined): boolean => /^(e?'|\$|\d)/i.test(token ?? '');
const textOf = (tokens: readonly string[]): string =>
  tokens.map((it) => (isName(it) ? it.slice(1) : it)).join(' ');

function tokensOf(expression: string): string[] {
  return (expression.match(TOKENS) ?? []).flatMap((token) => {
    if (/^(--|\/\*)/.test(token)) return [];
    if (isName(token)) return token.slice(0, -1).replaceAll('""', '"') || token;
    if (isLiteral(token) || !/^[\p{L}_]/u.test(token)) return token;
    const word = token.toLowerCase();
    return KEYWORDS.has(word) ? word : `"${word}`;
  });
}

/** The arguments of the call whose parenthesis opens at `open`, and the index of the one that closes it. */
function argumentsAt(tokens: readonly string[], open: number): { args: string[][]; end: number } {
  const args: string[][] = [[]];
  let depth = 0;
  let end = open + 1;
  for (; end < tokens.length; end++) {
    const token = tokens[end]!;
    if (token === '(' || token === '[') depth++;
    if (token === ')' || token === ']') depth--;
    if (depth < 0) break;
    if (depth === 0 && token === ',') args.push([]);
    else args.at(-1)!.push(token);
  }
  return { args, end };
}

const computes = (tokens: readonly string[]): boolean =>
  !tokens.every((it) => isName(it) || isLiteral(it) || ['.', '::', '||'].includes(it));

class Reader {
  readonly parts: Part[] = [];
  readonly #columns: readonly string[];
  /** The names under which the expressions can mean the row of the table. */
  readonly #rowNames: readonly (string | undefined)[];

  constructor(table: string, shape: Shape | undefined) {
    this.#columns = shape?.columns ?? [];
    this.#rowNames = [tokensOf(table).at(-1), shape && `"${shape.name}`];
  }

  /** Gives `email` for `users.email`, and `users` for `users.*`, if that is the table. */
  unqualified(expression: string): string[] {
    const tokens = tokensOf(expression);
    const qualifies = (at: number): boolean => this.#isRow(tokens[at]) && tokens[at + 1] === '.';
    return tokens.filter((token, at) => {
      if (qualifies(at)) return tokens[at + 2] === '*';
      return !qualifies(at - 1) && !(token === '*' && qualifies(at - 2));
    });
  }

  add(kind: Part['kind'], tokens: readonly string[]): void {
    this.parts.push({ kind, text: textOf(tokens), mayConceal: computes(tokens) });
  }

  addField(tokens: readonly string[]): void {
    const rest = this.withoutFields(tokens);
    if (rest.length > 0) this.add('field', rest);
    this.addColumns(rest);
  }

  addColumns(tokens: readonly string[], kind: Part['kind'] = 'column'): void {
    for (const [at, token] of tokens.entries()) {
      const [before, after] = [tokens[at - 1], tokens[at + 1]];
      if (!isName(token) || before === '::' || after === '(' || after === '.') continue;
      if (before === '.') this.add(kind, tokens.slice(at - 2, at + 1));
      else if (!this.#isRow(token)) this.add(kind, [token]);
      else for (const name of [token.slice(1), ...this.#columns]) this.add(kind, [`"${name}`]);
    }
  }

  /** Adds the fields of the objects that the tokens build. Gives no tokens if they only join such objects. */
  withoutFields(tokens: readonly string[]): string[] {
    const rest: string[] = [];
    for (let at = 0; at < tokens.length; at++) {
      const end = tokens[at + 1] === '(' ? this.#readObject(tokens, at) : undefined;
      if (end === undefined) rest.push(tokens[at]!);
      else if (rest.at(-1) === '||' && rest.at(-2) === '{}') rest.pop();
      else rest.push('{}');
      at = end ?? at;
    }
    const isPlain = rest.every((it) => ['{}', '||', '(', ')'].includes(it));
    return isPlain ? [] : rest;
  }

  /** Returns the index of the object's last token, or undefined if the call at `start` makes none. */
  #readObject(tokens: readonly string[], start: number): number | undefined {
    const { args, end } = argumentsAt(tokens, start + 1);
    if (BUILDS_OBJECT.test(tokens[start]!)) {
      for (const it of args.filter((arg, at) => at % 2 === 1 || !arg.every(isLiteral)))
        this.addField(it);
      return end;
    }
    const isOfRow = args.length === 1 && args[0]!.length === 1 && this.#isRow(args[0]![0]);
    if (!CONVERTS_ROW.test(tokens[start]!) || !isOfRow) return undefined;
    const { names, last } = subtractedAfter(tokens, end);
    for (const name of this.#columns.filter((it) => !names.includes(it))) {
      this.add('field', [`"${name}`]);
      this.add('column', [`"${name}`]);
    }
    return last;
  }

  #isRow(token: string | undefined): boolean {
    return token !== undefined && this.#rowNames.includes(token);
  }
}

/** Reads `- 'a'`, `- '{a,b}'::text[]` and `- array['a', 'b']`, as often as they follow the token at `end`. */
function subtractedAfter(
  tokens: readonly string[],
  end: number,
): { names: string[]; last: number } {
  const names: string[] = [];
  const isText = (token: string | undefined): boolean => token?.startsWith("'") === true;
  let last = end;
  while (tokens[last + 1] === '-') {
    const operand = tokens[last + 2];
    const list = operand === 'array' ? argumentsAt(tokens, last + 3) : undefined;
    const texts = list ? list.args.flat() : [operand];
    if (!texts.every(isText)) break;
    const contents = texts.map((it) => it!.slice(1, -1));
    last = list?.end ?? last + 2;
    if (tokens[last + 1] === '::') last += 2;
    const isArray = tokens[last + 1] === '[';
    if (isArray) last += 2;
    names.push(...(isArray && !list ? (contents[0]!.match(/[^{},"\s]+/g) ?? []) : contents));
  }
  return { names, last };
}

/** A column that only decides whether a row is shown does not count as read. */
function withoutConditions(tokens: readonly string[]): string[] {
  let isCondition = false;
  return tokens.filter((token) => {
    if (token === 'when' || token === 'then') isCondition = token === 'when';
    return !isCondition;
  });
}

/** A part can come more than once. Without a `shape`, a whole row counts as no columns. */
export function partsOf(definition: Definition, shape: Shape | undefined): Part[] {
  const reader = new Reader(definition.table_name, shape);
  const frame = reader.withoutFields(reader.unqualified(definition.value));
  reader.add('frame', frame);
  reader.addColumns(withoutConditions(frame));
  reader.addField(reader.unqualified(definition.key));
  const room = reader.unqualified(definition.room);
  reader.add('room', room);
  reader.addColumns(withoutConditions(room), 'room');
  return reader.parts;
}
