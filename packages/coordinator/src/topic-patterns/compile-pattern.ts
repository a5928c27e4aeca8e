/**
 * Compiles a parsed regular expression into a program for matching. A program is a list of simple steps, such as
 * testing one character. Each step points to the steps that can follow it. Repetitions are unrolled, so `a{1000}`
 * becomes a thousand steps. A program may have at most 10,000 steps.
 */
import type { CharSet } from './char-set.ts';
import type { Assertion, PatternNode } from './parse-pattern.ts';
import { PatternError } from './pattern-error.ts';

export type Step =
  | { readonly type: 'char'; readonly set: CharSet; readonly next: number }
  | { readonly type: 'assertion'; readonly assertion: Assertion; readonly next: number }
  /** Both ways are possible. */
  | { readonly type: 'split'; next: number; readonly other: number }
  | { readonly type: 'match' };

export interface Program {
  readonly steps: readonly Step[];
  readonly start: number;
}

const STEPS_MAX = 10_000;

/** Throws PatternError if the program would be too large. */
export function compilePattern(node: PatternNode): Program {
  const steps: Step[] = [];
  const add = (step: Step): number => {
    if (steps.length >= STEPS_MAX) throw new PatternError('the expression is too large');
    return steps.push(step) - 1;
  };
  const start = compile(node, add({ type: 'match' }), add);
  return { steps, start };
}

/** Adds the steps of the node, which end at `next`. Returns the first one. */
function compile(node: PatternNode, next: number, add: (step: Step) => number): number {
  switch (node.type) {
    case 'char':
      return add({ type: 'char', set: node.set, next });
    case 'assertion':
      return add({ type: 'assertion', assertion: node.assertion, next });
    case 'sequence':
      return node.parts.reduceRight((after, part) => compile(part, after, add), next);
    case 'choice':
      return node.options
        .map((option) => compile(option, next, add))
        .reduceRight((other, option) => add({ type: 'split', next: option, other }));
    case 'repeat': {
      const { part, min, max } = node;
      let first = next;
      if (max === Infinity) {
        const loop = { type: 'split' as const, next, other: next };
        first = add(loop);
        loop.next = compile(part, first, add);
      }
      for (let count = min; max !== Infinity && count < max; count++)
        first = add({ type: 'split', next: compile(part, first, add), other: next });
      for (let count = 0; count < min; count++) first = compile(part, first, add);
      return first;
    }
  }
}
