/** Creates JMS message selectors. They name the properties `text`, `count` and `gift`. */
import type { Randomness } from '@odradek/protocol/testing';
import { repeated } from '../harness/mutation.ts';
import type { Inputs } from '../harness/target.ts';

const NAMES = ['text', 'count', 'gift', 'missing', 'JMSPriority', 'JMSXUserID', '"a b"'];
const LITERALS = ['7', '0x1fL', '017', '1.5e3', '.5f', "'eu'", "'it''s'", 'TRUE'];

function operand(randomness: Randomness, depth: number): string {
  if (depth === 0 || randomness.oneIn(2)) return randomness.pick([...NAMES, ...LITERALS]);
  const operator = randomness.pick([...'+-*/']);
  return `(${operand(randomness, depth - 1)} ${operator} -${operand(randomness, depth - 1)})`;
}

function condition(randomness: Randomness, depth: number): string {
  const value = (): string => operand(randomness, 2);
  const inner = (): string => condition(randomness, depth - 1);
  const simple = [
    () => `${value()} ${randomness.pick(['=', '<>', '<', '>='])} ${value()}`,
    () => `${value()} NOT BETWEEN ${value()} AND ${value()}`,
    () => `${value()} IN ('a', 'eu')`,
    () => `text LIKE '${randomness.pick(['%a_', 'a%b%', '_!%%a'])}' ESCAPE '!'`,
    () => `${value()} IS NOT NULL`,
  ];
  const nested = [
    () => `NOT (${inner()})`,
    () => `${inner()} ${randomness.pick(['AND', 'OR'])} ${inner()}`,
  ];
  return randomness.pick(depth > 0 && !randomness.oneIn(3) ? nested : simple)();
}

export const selectors: Inputs<string> = {
  wellFormed: (randomness) => condition(randomness, 3),
  words: ['(', ')', "'", '"', '%', '_', '-', '9', '0x', ' NOT ', ' AND ', ' LIKE ', ' IN ', ','],
  costly: {
    'a long LIKE pattern': (size) => `text LIKE '%${repeated('a', size / 2)}b'`,
    'many LIKE patterns': (size) =>
      `${repeated("JMSXUserID LIKE '%b%' OR ", Math.min(size / 26, 1_000))}gift`,
    'nested BETWEEN': (size) => {
      const depth = Math.min(size / 20, 60);
      return `${repeated('(', depth)}count${repeated(' BETWEEN 1 AND 9)', depth)}`;
    },
    'long numbers': (size) => `${repeated('9', size / 2)} * ${repeated('9', size / 2)} = 1`,
    'an open string': (size) => `'${repeated("''", size / 2)}`,
    'open parentheses': (size) => repeated('(', size),
    'a long IN list': (size) => `text IN (${repeated("'a',", size / 4)}'b')`,
  },
};
