import { topic } from '@odradek/client';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { checkIndexes } from '../../app/check-indexes.ts';
import { hashOfText } from '../../records/digest.ts';
import { isValid } from '../../server/readers/queries/valid-selection.ts';
import type { QueryOptions } from '../api.ts';
import { holdsFor, type Predicate } from '../predicate.ts';
import { selectionOf, type Selection } from '../selection.ts';
import { termsOf } from './terms.ts';
import { WORDS_VERSION, needlesOf, plainFormOf } from './text.ts';
import { words } from './words.ts';

const TITLE = words('title');
const issues = topic('issues', {
  keep: 'latest',
  value: z.object({ title: z.string(), tags: z.array(z.string()), state: z.number() }),
  indexes: {
    byText: [TITLE, 'state'],
    misspelt: [words('titel')],
    ofList: [words('tags')],
  },
});
const searchFor = (where: object, index = 'byText'): Selection =>
  selectionOf(issues, { index, where } as QueryOptions, 10);

it.each<[text: string, search: string, isFound: boolean]>([
  ['The login crashes', 'CRASHES logi', true],
  ['The login crashes', 'crash login', false],
  ['The login crashes', 'ogin', false],
  ['snake_case, e-mail', 'mail case', true],
  ['Crème brûlée', 'creme brulee', true],
  ['Cre\u0300me', 'crème', true],
  ['Straße Łódź Ærø', 'STRASSE lodz aero', true],
  ['İstanbul ısı', 'istanbul ISI', true],
  ['ΟΔΌΣ', 'οδος', true],
  ['Tiếng Việt đẹp', 'tieng viet dep', true],
  ['مُحَمَّد أحمد', 'محمد احمد', true],
  ['हिन्दी भाषा', 'हिन्दी भा', true],
  ['soft\u00adware ﬁle ＡＢＣ１', 'software file abc1', true],
  ['fix🐛now', 'now fix', true],
  ['東京都に住む', '京都 住', true],
  ['東京と京都', '東京都', false],
  ['iPhone手机', '机 iph', true],
  ['𠮷野家', '𠮷', true],
  ['ｶﾞｲﾄﾞ', 'ガイド', true],
  ['ガイド', 'カイ', false],
  ['서울에서'.normalize('NFD'), '서울', true],
  ['ภาษาไทยง่าย', 'ไทย', true],
])('in %s, the search for %s gives %s', (title, search, isFound) => {
  const selection = searchFor({ words: search });
  expect(isValid(selection)).toBe(true);
  expect(holdsFor(selection.filter!, { title })).toBe(isFound);
});

it('has another version whenever it finds other words', () => {
  const all = Array.from({ length: 0x10000 }, (_, unit) => String.fromCharCode(unit));
  const text = all.join('') + all.join('A');
  const terms = termsOf(TITLE, { title: `東京都 ${'long'.repeat(10)}` })!;
  expect([WORDS_VERSION, hashOfText(plainFormOf(text) + [...terms].join())]).toEqual([
    1, 3_393_419_280,
  ]);
});

it('finds the same words in ASCII beside other characters, and in a plain form', () => {
  const ascii = String.fromCharCode(...Array.from({ length: 256 }, (_, at) => (at * 7) % 128));
  expect(plainFormOf(`${ascii}…`)).toBe(plainFormOf(ascii));
  const plain = plainFormOf(
    Array.from({ length: 0xd800 }, (_, it) => String.fromCharCode(it)).join(' '),
  );
  expect(plainFormOf(plain) === plain).toBe(true);
});

it('takes a search without words for none', () => {
  expect(needlesOf(' ?! ')).toEqual([]);
  expect(searchFor({ words: ' ?! ', state: 1 })).toEqual(searchFor({ state: 1 }));
});

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

it.each<[() => unknown, string]>([
  [() => searchFor({ words: 5 }), '`words` takes a text'],
  [() => searchFor({ words: upTo(33).join(' ') }), '32 words'],
  [() => searchFor({ words: 'a', state: { in: upTo(33) } }), '32 combinations'],
  [() => searchFor({ words: 'a' }, 'misspelt'), 'titel, which is not in the schema'],
  [() => searchFor({ words: 'a' }, 'ofList'), 'name the items of a list as tags[]'],
  [() => words(...([] as never as [string])), '1 to 8 fields'],
  [() => checkIndexes({ ...issues, indexes: { a: ['state', TITLE] } }), 'must be the first'],
  [() => checkIndexes({ ...issues, indexes: { a: [TITLE, 'words'] } }), 'a field named words'],
])('refuses the mistake %#', (make, message) => expect(make).toThrow(message));

it.each<[Predicate]>([
  [['words', TITLE]],
  [['words', TITLE, ' ']],
  [['words', TITLE, ' a b']],
  [['words', TITLE, 'a']],
  [['words', TITLE, ` ${'a'.repeat(2000)}`]],
  [['words', words('tags[]'), ' a']],
  [['not', ['words', TITLE, ' a']]],
])('lets no page send the test %#', (filter) => {
  expect(isValid({ ...searchFor({}), filter })).toBe(false);
});
