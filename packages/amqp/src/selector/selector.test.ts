import { describe, expect, it } from 'vitest';
import type { Field, Message } from '../message/message.ts';
import { NO_VALUES, long, ubyte, type Value } from '../values/value.ts';
import { parseSelector } from './selector.ts';

const message: Message = {
  fields: new Map<Field, Value>([
    ['priority', ubyte(7)],
    ['subject', 'order'],
    ['correlation-id', 'request-7'],
  ]),
  properties: new Map<string, Value>([
    ['region', 'eu'],
    ['name', "it's 50%"],
    ['count', long(7)],
    ['weight', { type: 'double', value: 1.5 }],
    ['gift', true],
    ['long', 'a'.repeat(5_000)],
  ]),
  annotations: NO_VALUES,
  footer: NO_VALUES,
  body: { kind: 'data', bytes: null },
};

describe('a selector', () => {
  it.each([
    "region = 'eu' and not (count < 7)",
    "region IN ('us', 'eu')",
    "region NOT IN ('us')",
    'count = 7.0',
    'count / 2 = 3',
    'count + 1 * 2 = 9',
    '-count < weight',
    'weight BETWEEN 1 AND 2',
    'gift',
    'gift = TRUE',
    "name LIKE 'it''s _0!%' ESCAPE '!'",
    'missing IS NULL AND region IS NOT NULL',
    'missing = 1 OR gift',
    "JMSPriority > 4 AND JMSType = 'order' AND JMSCorrelationID = 'request-7'",
  ])('%s accepts the message', (text) => {
    expect(parseSelector(text)!(message)).toBe(true);
  });

  it.each([
    "Region = 'eu'",
    "count = '7'",
    'missing = 1',
    'NOT (missing = 1)',
    "missing NOT IN ('a')",
    'count / 0 = 1',
    "name LIKE 'it'",
    "long LIKE '%a%a%a%a%a%a%a%a%a%a%b'",
  ])('%s refuses the message', (text) => {
    expect(parseSelector(text)!(message)).toBe(false);
  });

  it.each([
    'count =',
    "region = 'eu",
    '(gift',
    'count IN ()',
    'gift gift',
    `${'('.repeat(5_000)}gift`,
  ])('number %# is invalid', (text) => {
    expect(() => parseSelector(text)).toThrow(/selector/);
  });

  it('does not exist if its text is empty', () => {
    expect(parseSelector(' ')).toBeUndefined();
  });
});
