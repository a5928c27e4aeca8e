/** Splits the text of a JMS message selector into tokens. */
import { AmqpError } from '../errors.ts';

/** Exact numbers are bigints, as Java's longs, and approximate numbers are doubles. Null means unknown. */
export type Operand = null | boolean | string | bigint | number;

export type Token =
  | { readonly kind: 'literal'; readonly value: Operand }
  | { readonly kind: 'identifier'; readonly name: string }
  /** An operator, a parenthesis, a comma, or a keyword in capital letters. */
  | { readonly kind: 'word'; readonly text: string };

export const TOKENS_MAX = 4096;
/** Longer than every number of 64 bits. Arithmetic with long bigints needs more than linear time. */
const DIGITS_MAX = 64;
const KEYWORDS = new Set(['AND', 'OR', 'NOT', 'BETWEEN', 'LIKE', 'ESCAPE', 'IN', 'IS', 'NULL']);
const PATTERNS: readonly (readonly [RegExp, (text: string) => Token])[] = [
  [/'[^']*(?:''[^']*)*'/y, (text) => literal(text.slice(1, -1).replaceAll("''", "'"))],
  // Qpid's client allows double quotes around names with other characters, such as the headers of Kafka records.
  [/"[^"]*(?:""[^"]*)*"/y, (text) => identifier(text.slice(1, -1).replaceAll('""', '"'))],
  [/0x[0-9a-f]+l?/iy, (text) => exact(text)],
  [
    /(?:(?:\d+\.\d*|\.\d+)(?:e[+-]?\d+)?|\d+e[+-]?\d+)[fd]?|\d+[fd]/iy,
    (text) => literal(Number.parseFloat(text)),
  ],
  [/0[0-7]+l?(?!\d)/iy, (text) => exact(`0o${text}`)],
  [/\d+l?/iy, (text) => exact(text)],
  [/[\p{L}_$][\p{L}\p{N}_$]*/uy, nameToken],
  [/<>|<=|>=|[=<>+\-*/(),]/y, (text) => ({ kind: 'word', text })],
];

export const invalidSelector = (reason: string): AmqpError =>
  new AmqpError('precondition-failed', `the selector is invalid: ${reason}`);

export function tokensOf(selector: string): readonly Token[] {
  const tokens: Token[] = [];
  for (let at = 0; at < selector.length;) {
    if (/\s/.test(selector[at]!)) {
      at += 1;
      continue;
    }
    const [token, length] = tokenAt(selector, at);
    if (tokens.push(token) > TOKENS_MAX)
      throw invalidSelector(`it has more than ${TOKENS_MAX} parts`);
    at += length;
  }
  return tokens;
}

function tokenAt(selector: string, at: number): readonly [Token, number] {
  for (const [pattern, tokenOf] of PATTERNS) {
    pattern.lastIndex = at;
    const text = pattern.exec(selector)?.[0];
    if (text !== undefined) return [tokenOf(text), text.length];
  }
  throw invalidSelector(`"${selector.slice(at, at + 20)}" at position ${at} cannot be read`);
}

function nameToken(name: string): Token {
  const text = name.toUpperCase();
  if (text === 'TRUE' || text === 'FALSE') return literal(text === 'TRUE');
  return KEYWORDS.has(text) ? { kind: 'word', text } : identifier(name);
}

function exact(text: string): Token {
  if (text.length > DIGITS_MAX)
    throw invalidSelector(`a number has more than ${DIGITS_MAX} digits`);
  return literal(BigInt(text.replace(/l$/i, '')));
}

function literal(value: Operand): Token {
  return { kind: 'literal', value };
}

function identifier(name: string): Token {
  return { kind: 'identifier', name };
}
