/**
 * Finds the words of a text. It asks the engine nothing about characters beyond ASCII, because engines differ in their
 * versions of Unicode. The *plain form* of a text has its words without case and accents, and a space around each.
 */
import { IGNORED, PLAIN_FORMS, SEPARATORS, UNSPACED, VOICED_KANA } from './letters.ts';

/** It must change whenever a text gets another plain form or other terms (terms.ts). */
export const WORDS_VERSION = 1;

/** The kinds of characters. That of an ordinary letter or digit is 0. */
const SEPARATOR = 1;
const UNSPACED_LETTER = 2;
const IGNORED_MARK = 3;

/** All open searches of a room ask about the two versions of a changed row, so two long texts are remembered meanwhile. */
const LONG_TEXT_LENGTH = 10_000;

interface Letters {
  /** By code unit. The first unit of a pair stands for both. */
  readonly kinds: Uint8Array;
  readonly plainForms: ReadonlyMap<string, string>;
  readonly voiced: ReadonlyMap<string, string>;
}

let letters: Letters | undefined;
let remembered: (readonly [text: string, plain: string])[] = [];

const itemsOf = (lines: readonly string[]): string[] => lines.join(' ').split(' ');

function readLetters(): Letters {
  const kinds = new Uint8Array(0x10000);
  const mark = (kind: number, lines: readonly string[]): void => {
    for (const range of itemsOf(lines)) {
      const [first, last = first] = range.split('-').map((it) => Number.parseInt(it, 16));
      kinds.fill(kind, first, last! + 1);
    }
  };
  // The added ranges are the planes of rare Chinese characters, of emoji, and of tags and variation selectors.
  mark(UNSPACED_LETTER, [...UNSPACED, 'd840-d8bf']);
  mark(SEPARATOR, [...SEPARATORS, 'd83c-d83f dc00-dfff']);
  mark(IGNORED_MARK, [...IGNORED, 'db40']);
  const plainForms = new Map<string, string>();
  for (const [plain, others] of itemsOf(PLAIN_FORMS).map((it) => it.split('=')))
    for (const other of others!) plainForms.set(other, plain!);
  const voiced = new Map(itemsOf(VOICED_KANA).map((it) => [it.slice(0, 2), it[2]!]));
  return { kinds, plainForms, voiced };
}

/** Whether a word of a plain form is a run of letters from scripts without spaces. */
export const isUnspaced = (word: string): boolean =>
  word.charCodeAt(0) > 0x7f &&
  (letters ??= readLetters()).kinds[word.charCodeAt(0)] === UNSPACED_LETTER;

export function plainFormOf(text: string): string {
  if (text.length < LONG_TEXT_LENGTH) return simplified(text);
  const known = remembered.find(([other]) => other === text);
  if (known) return known[1];
  const plain = simplified(text);
  // The row may be erased later.
  if (remembered.length === 0) void Promise.resolve().then(() => (remembered = []));
  remembered = [[text, plain], ...remembered.slice(0, 1)];
  return plain;
}

function simplified(text: string): string {
  if (!/[\u0080-\uffff]/.test(text))
    return ` ${text.toLowerCase()} `.replace(/[^a-z\d]{2,}|[^a-z\d ]/g, ' ');
  const { kinds, plainForms, voiced } = (letters ??= readLetters());
  const folded = text
    .replace(/[A-Z]+/g, (it) => it.toLowerCase())
    .replace(/[\u00aa-\u212b\ufb00-\uff9f]/g, (it) => plainForms.get(it) ?? it)
    .replace(/[\u3041-\u30ff][\u3099\u309a]/g, (it) => voiced.get(it) ?? it)
    .replace(/[\u1100-\u1112][\u1161-\u1175][\u11a8-\u11c2]?/g, syllableOf);
  let plain = ' ';
  let last = SEPARATOR;
  // The letters from here on are not yet in `plain`.
  let start = 0;
  for (let at = 0, next = 0; at < folded.length; at = next) {
    next = at + (folded.codePointAt(at)! > 0xffff ? 2 : 1);
    const kind = kinds[folded.charCodeAt(at)]!;
    if (kind === last && kind !== SEPARATOR) continue;
    plain += folded.slice(start, at);
    start = kind === SEPARATOR || kind === IGNORED_MARK ? next : at;
    if (kind === IGNORED_MARK) continue;
    if (last !== SEPARATOR) plain += ' ';
    last = kind;
  }
  return plain + folded.slice(start) + (last === SEPARATOR ? '' : ' ');
}

/** Some systems write a Korean syllable as its two or three letters. */
function syllableOf(jamo: string): string {
  const final = jamo.length > 2 ? jamo.charCodeAt(2) - 0x11a7 : 0;
  const front = (jamo.charCodeAt(0) - 0x1100) * 21 + jamo.charCodeAt(1) - 0x1161;
  return String.fromCharCode(0xac00 + front * 28 + final);
}

export const wordsIn = (text: string): string[] => plainFormOf(text).split(' ').slice(1, -1);

/**
 * A *needle* is what the plain form of a text must contain for one word of a search: a whole word between its spaces, the
 * last word with a space only in front, or a run of a script without spaces as it is.
 */
export function needlesOf(search: string): string[] {
  const needles = wordsIn(search).map((word, at, { length }) => {
    if (isUnspaced(word)) return word;
    return at === length - 1 ? ` ${word}` : ` ${word} `;
  });
  return [...new Set(needles)].sort();
}
