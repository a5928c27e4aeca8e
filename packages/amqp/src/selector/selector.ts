/**
 * Parses a JMS message selector (Jakarta Messaging, section 3.8), such as `region = 'EU' AND total > 100`. The parser
 * uses recursive descent in the order of operator precedence. It starts with OR, which has the lowest precedence, and
 * ends with operands, such as names and literals.
 */
import { DEPTH_MAX } from '../limits.ts';
import type { Message } from '../message/message.ts';
import { Steps } from '../steps.ts';
import { valueNamed, type Expression } from './identifiers.ts';
import * as operators from './operators.ts';
import type { Operator } from './operators.ts';
import { TOKENS_MAX, invalidSelector, tokensOf, type Token } from './tokens.ts';

/** Throws AmqpError if the message needs too many steps. */
export type Selector = (message: Message) => boolean;

const OR: ReadonlyMap<string, Operator> = new Map([['OR', operators.or]]);
const AND: ReadonlyMap<string, Operator> = new Map([['AND', operators.and]]);

/** Estimates the memory of a parsed selector. A token becomes functions, and a character a part of a pattern. */
export const selectorBytes = ({ length }: string): number =>
  Math.min(length, 2 * TOKENS_MAX) * 64 + length * 16;

/** Returns undefined for an empty selector. Throws AmqpError for an invalid one. */
export function parseSelector(text: string): Selector | undefined {
  const tokens = tokensOf(text);
  if (tokens.length === 0) return undefined;
  const condition = new Parser(tokens).all();
  return (message) => condition(message, new Steps('applying the selector to a message')) === true;
}

class Parser {
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  all(): Expression {
    const expression = this.#condition();
    if (this.#at < this.#tokens.length) throw this.#expected('AND or OR');
    return expression;
  }

  #condition(): Expression {
    return this.#chain(OR, () => this.#chain(AND, () => this.#negation()));
  }

  #negation(): Expression {
    return this.#skip('NOT') ? negated(this.#nested(() => this.#negation())) : this.#comparison();
  }

  #comparison(): Expression {
    const left = this.#sum();
    const compare = this.#operator(operators.COMPARISONS);
    if (compare !== undefined) {
      const right = this.#sum();
      return (message, steps) => compare(left(message, steps), right(message, steps));
    }
    if (this.#skip('IS')) {
      const isNull = !this.#skip('NOT');
      this.#require('NULL');
      return (message, steps) => (left(message, steps) === null) === isNull;
    }
    const isNegated = this.#skip('NOT');
    const test = this.#between(left) ?? this.#in(left) ?? this.#like(left);
    if (test === undefined && isNegated) throw this.#expected('BETWEEN, IN or LIKE');
    return test === undefined ? left : isNegated ? negated(test) : test;
  }

  #between(left: Expression): Expression | undefined {
    if (!this.#skip('BETWEEN')) return undefined;
    const low = this.#sum();
    this.#require('AND');
    const high = this.#sum();
    const { and, atLeast, atMost } = operators;
    return (message, steps) => {
      // Evaluating it twice would double the work at each level of nesting.
      const value = left(message, steps);
      return and(atLeast(value, low(message, steps)), atMost(value, high(message, steps)));
    };
  }

  #in(left: Expression): Expression | undefined {
    if (!this.#skip('IN')) return undefined;
    this.#require('(');
    const strings = new Set([this.#string()]);
    while (this.#skip(',')) strings.add(this.#string());
    this.#require(')');
    return (message, steps) => {
      const value = left(message, steps);
      return value === null ? null : typeof value === 'string' && strings.has(value);
    };
  }

  #like(left: Expression): Expression | undefined {
    if (!this.#skip('LIKE')) return undefined;
    const test = operators.like(this.#string(), this.#skip('ESCAPE') ? this.#string() : undefined);
    return (message, steps) => test(left(message, steps), steps);
  }

  #sum(): Expression {
    return this.#chain(operators.SUMS, () => this.#chain(operators.PRODUCTS, () => this.#value()));
  }

  #value(): Expression {
    const sign = this.#operator(operators.SUMS);
    if (sign !== undefined) {
      const operand = this.#nested(() => this.#value());
      return (message, steps) => sign(0n, operand(message, steps));
    }
    if (this.#skip('(')) {
      const inner = this.#nested(() => this.#condition());
      this.#require(')');
      return inner;
    }
    const token = this.#tokens[this.#at];
    if (token === undefined || token.kind === 'word') throw this.#expected('a name or a value');
    this.#at += 1;
    return token.kind === 'literal' ? () => token.value : valueNamed(token.name);
  }

  /** Reads operands with operators between them, and applies the operators from left to right. */
  #chain(table: ReadonlyMap<string, Operator>, operand: () => Expression): Expression {
    const first = operand();
    const rest: (readonly [Operator, Expression])[] = [];
    for (let next = this.#operator(table); next !== undefined; next = this.#operator(table))
      rest.push([next, operand()]);
    if (rest.length === 0) return first;
    return (message, steps) =>
      rest.reduce(
        (result, [apply, right]) => apply(result, right(message, steps)),
        first(message, steps),
      );
  }

  #nested(read: () => Expression): Expression {
    if (++this.#depth > DEPTH_MAX) throw invalidSelector(`it has more than ${DEPTH_MAX} levels`);
    const expression = read();
    this.#depth -= 1;
    return expression;
  }

  #operator(table: ReadonlyMap<string, Operator>): Operator | undefined {
    const token = this.#tokens[this.#at];
    const operator = token?.kind === 'word' ? table.get(token.text) : undefined;
    if (operator !== undefined) this.#at += 1;
    return operator;
  }

  #string(): string {
    const token = this.#tokens[this.#at];
    if (token?.kind !== 'literal' || typeof token.value !== 'string')
      throw this.#expected('a string in single quotes');
    this.#at += 1;
    return token.value;
  }

  #skip(word: string): boolean {
    const token = this.#tokens[this.#at];
    const isThere = token?.kind === 'word' && token.text === word;
    if (isThere) this.#at += 1;
    return isThere;
  }

  #require(word: string): void {
    if (!this.#skip(word)) throw this.#expected(word);
  }

  #expected(what: string): Error {
    const place = this.#at < this.#tokens.length ? `as part ${this.#at + 1}` : 'at the end';
    return invalidSelector(`${what} is expected ${place}`);
  }
}

const negated =
  (expression: Expression): Expression =>
  (message, steps) =>
    operators.not(expression(message, steps));
