/** Regular expressions in RE2's syntax, with which consumers subscribe to topics. */
import type { Inputs } from '../harness/target.ts';

const ATOMS = [
  'a',
  'orders',
  '.',
  '\\d',
  '\\pL',
  '\\b',
  '[a-c]',
  '[^[:alpha:]]',
  '\\Qa.b\\E',
  '()',
  '(a|bc)',
  '(?i:x)',
];
const REPEATS = ['', '', '*', '+', '?', '*?', '{2}', '{3,}', '{0,20}', '{1000}'];

const filled = (piece: string, size: number): string =>
  piece.repeat(Math.ceil(size / piece.length));

export const patterns: Inputs<string> = {
  wellFormed(randomness) {
    const expression = (depth: number): string =>
      Array.from({ length: randomness.pick([1, 2, 3]) }, () => {
        const isGroup = depth > 0 && randomness.oneIn(4);
        const atom = isGroup ? `(${expression(depth - 1)})` : randomness.pick(ATOMS);
        return atom + randomness.pick(REPEATS);
      }).join(randomness.pick(['', '', '|']));
    return expression(2);
  },
  words: [...'()[]{}|^$\\', '(?i)', '(?P<n>', '\\Q', '\\E', '[[:', '\\x{1e942}', '{1000}', '{0}'],
  costly: {
    'nested repetitions': (size) => `${filled('(', size / 8)}${filled('){1000}', (size * 7) / 8)}`,
    'many repetitions': (size) => filled('a{0,1000}', size),
    'repeated empty groups': (size) => filled('(){1000}', size),
    'a long repeated group': (size) => `(${filled('a', size - 8)}){1000}`,
    'a repetition behind flags': (size) => `(${filled('a', size - 12)})(?s){1000}`,
    'wide ranges in any case': (size) => `(?i)${filled('[B-\\x{1e942}]', size - 20)}`,
    'Unicode classes': (size) => `(?i)[${filled('\\pL', size - 10)}]`,
    'open classes': (size) => `[${filled('[:', size - 2)}`,
    'deep groups': (size) => filled('(', size / 2) + filled(')', size / 2),
    'alternatives with common beginnings': (size) => filled('ab|a|', size),
    'optional characters': (size) => filled('.?', size),
  },
};
