import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compileCost } from './compile-cost.ts';
import { PatternError } from './pattern-error.ts';
import { TopicPattern } from './topic-pattern.ts';

const selected = (pattern: string, topics: readonly string[]): readonly string[] => {
  const expression = new TopicPattern(pattern);
  return topics.filter((it) => expression.matches(it));
};

describe('a topic pattern', () => {
  it.each<[pattern: string, topics: readonly string[], others: readonly string[]]>([
    ['orders', ['orders'], ['orders2', 'my-orders', 'order']],
    ['orders.*', ['orders', 'orders-eu'], ['my-orders']],
    ['orders-(eu|us)', ['orders-eu', 'orders-us'], ['orders-', 'orders-asia']],
    ['(?:a|bc)+x?', ['a', 'bca', 'bcx'], ['b', 'x']],
    ['(?P<region>eu|us)-\\d{2,3}', ['eu-12', 'us-123'], ['eu-1', 'eu-1234', 'asia-12']],
    ['[a-c_]{3}', ['a_b'], ['ab', 'abd']],
    ['[^a-c]\\.log', ['d.log'], ['a.log', 'd-log']],
    ['[[:alpha:]]+[[:^digit:]]', ['ab', 'a-'], ['a1', '1a']],
    ['\\w+\\W\\w+', ['a-b', 'a.b'], ['ab', 'a_b']],
    ['^a$', ['a'], ['b']],
    ['(?i)Orders', ['ORDERS', 'orders'], ['order']],
    ['a(?i:b)c', ['abc', 'aBc'], ['Abc', 'abC']],
    ['.*\\bold\\b.*', ['my-old-topic', 'old'], ['bold', 'older']],
    ['\\Qa.b\\E.', ['a.b1'], ['acb1', 'a.b']],
    ['a*?b+?', ['aab', 'b'], ['a']],
    ['a{2}', ['aa'], ['a', 'aaa']],
    ['a{,2}', [], ['a', 'aa']],
    ['\\x41\\x{42}', ['AB'], ['ab']],
    ['', [], ['a']],
    ['a||b', ['a', 'b'], ['ab']],
  ])('%s selects %j, and not %j', (pattern, topics, others) => {
    expect(selected(pattern, [...topics, ...others])).toEqual(topics);
  });

  it.each([
    ['(', 'missing closing )'],
    ['a)', 'unexpected )'],
    ['[a', 'missing closing ]'],
    ['[z-a]', 'invalid character class range'],
    ['*a', 'missing argument to repetition'],
    ['a**', 'invalid nested repetition'],
    ['a{3,2}', 'invalid repeat count: `{3,2}`'],
    ['a{1001}', 'invalid repeat count: `{1001}`'],
    ['\\1', 'invalid escape sequence: `\\1`'],
    ['(?=a)', 'unsupported Perl syntax'],
    ['(?<!a)b', 'invalid named capture'],
    ['a\\', 'trailing backslash'],
    ['[[:nonsense:]]', 'invalid character class range: `[:nonsense:]`'],
    ['\\p{Nonsense}', 'invalid character class range: `\\p{Nonsense}`'],
  ])('%s is refused with a reason', (pattern, reason) => {
    expect(() => new TopicPattern(pattern)).toThrow(PatternError);
    expect(() => new TopicPattern(pattern)).toThrow(reason);
  });

  it('selects the same topics as a JavaScript expression', async () => {
    const atom = fc.constantFrom('a', 'b', '.', '[ab]', '[^a]', '\\w', '\\b', '(?:a|b)', 'ab');
    const part = fc.tuple(atom, fc.constantFrom('', '', '*', '+', '?', '{1,2}'));
    const pattern = fc
      .array(part, { minLength: 1, maxLength: 6 })
      // A repeated boundary is an error in JavaScript.
      .map((parts) => parts.map(([it, times]) => (it === '\\b' ? it : it + times)).join(''));
    const topic = fc.string({ unit: fc.constantFrom('a', 'b', '-'), maxLength: 8 });
    await fc.assert(
      fc.property(pattern, fc.array(topic, { minLength: 5 }), (text, topics) => {
        const expected = new RegExp(`^(?:${text})$`);
        expect(selected(text, topics)).toEqual(topics.filter((it) => expected.test(it)));
      }),
      { numRuns: runs(300) },
    );
  });

  it('never throws anything but PatternError', async () => {
    const piece = fc.constantFrom(...'ab()[]{}*+?|^$\\.-,:1Qdpx<>=!P', '(?i', '[[:', '{2');
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 12 }), (pieces) => {
        try {
          new TopicPattern(pieces.join('')).matches('abab');
        } catch (error) {
          expect(error).toBeInstanceOf(PatternError);
        }
      }),
      { numRuns: runs(1_000) },
    );
  });

  it('needs no exponential time, and is refused if it needs too much', () => {
    const long = 'a'.repeat(249);
    expect(new TopicPattern('(a*)*b').matches(long)).toBe(false);
    expect(new TopicPattern('(a|aa)+b').matches(long)).toBe(false);
    expect(new TopicPattern('(a?){200}a{200}').matches(long)).toBe(true);
    expect(() => new TopicPattern('((a{100}){100}){100}')).toThrow('too large');
    expect(() => new TopicPattern('('.repeat(5_000) + ')'.repeat(5_000))).toThrow(PatternError);
  });

  it.each([
    '((((){1000}){1000}){1000}){1000}',
    '(){1000}'.repeat(100),
    '.?'.repeat(2_000),
    '(?:.|){1000}'.repeat(2),
    `(${'a'.repeat(900)})(?s){1000}`,
    `(${'a'.repeat(900)})\\Q\\E{1000}`,
    `(?i)${'[B-\\x{1e942}]'.repeat(50)}`,
    '\\pL'.repeat(3_000),
    `[${'[:'.repeat(4_000)}`,
  ])('is refused before a long compilation (%#)', (pattern) => {
    expect(() => new TopicPattern(pattern)).toThrow('the expression is too large');
  });

  it('may list hundreds of topics', () => {
    const topics = Array.from({ length: 300 }, (_, index) => `${index}-orders-of-the-last-year`);
    expect(selected(topics.join('|'), [...topics, 'other'])).toEqual(topics);
  });

  it('is never larger than its estimate', async () => {
    const atom = fc.constantFrom(
      ...'ab.^|',
      '',
      '[)]',
      '[]a]',
      '\\)',
      '\\Q)a\\E',
      '\\Q\\E',
      '(?i)',
      '\\x41',
      '\\pL',
    );
    const times = fc.constantFrom(
      '',
      '',
      '*',
      '+?',
      '?',
      '{0}',
      '{9}',
      '{3,}',
      '{2,7}',
      '{09}',
      '{,3}',
    );
    const { sequence } = fc.letrec<{ sequence: string; part: string }>((tie) => ({
      sequence: fc
        .array(fc.tuple(tie('part'), times), { maxLength: 3 })
        .map((it) => it.flat().join('')),
      part: fc.oneof(
        { maxDepth: 3 },
        atom,
        fc
          .tuple(fc.constantFrom('(', '(?:', '(?P<n>'), tie('sequence'))
          .map((it) => `${it.join('')})`),
      ),
    }));
    await fc.assert(
      fc.property(sequence, (text) => {
        try {
          expect(new TopicPattern(text).size).toBeLessThanOrEqual(compileCost(text) + 3);
        } catch (error) {
          if (!(error instanceof PatternError)) throw error;
        }
      }),
      { numRuns: runs(1_000), examples: [['|{09}\\Q\\E{9}']] },
    );
  });
});
