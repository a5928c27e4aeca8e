/**
 * Reads the parts of a regular expression that match one character: escapes such as `\d`, and character classes such as
 * `[a-z]`.
 */
import type { CharReader } from './char-reader.ts';
import {
  complementOf,
  PERL_CLASSES,
  POSIX_CLASSES,
  rangeOf,
  unicodeClass,
  unionOf,
} from './char-set.ts';
import type { CharSet } from './char-set.ts';
import { PatternError } from './pattern-error.ts';

const CONTROL: Readonly<Record<string, number>> = { a: 7, f: 12, t: 9, n: 10, r: 13, v: 11 };

/** Reads what follows a backslash. */
export function readEscape(chars: CharReader): CharSet {
  const set = readNamedClass(chars);
  if (set !== undefined) return set;
  const code = readEscapedChar(chars);
  return rangeOf(code, code);
}

/** Classes such as \d, \P{Greek} or \pL. Returns undefined if there is none. */
function readNamedClass(chars: CharReader): CharSet | undefined {
  const perl = chars.match(/[dswDSW]/y)?.[0];
  if (perl !== undefined) {
    const set = PERL_CLASSES[perl.toLowerCase()]!;
    return perl === perl.toLowerCase() ? set : complementOf(set);
  }
  const unicode = chars.match(/([pP])(?:\{(\^?)([^}]*)\}|(.))/uy);
  if (unicode === undefined) return undefined;
  const [text, kind, caret, long, short] = unicode;
  const set = unicodeClass(long ?? short ?? '');
  if (set === undefined) throw new PatternError(`the character class \\${text} does not exist`);
  return (kind === 'P') !== (caret === '^') ? complementOf(set) : set;
}

function readEscapedChar(chars: CharReader): number {
  const octal = chars.match(/0[0-7]{0,2}|[1-7][0-7]{1,2}/y);
  if (octal !== undefined) return Number.parseInt(octal[0], 8);
  const hex = chars.match(/x(?:([0-9a-fA-F]{2})|\{([0-9a-fA-F]{1,6})\})/y);
  if (hex !== undefined) return Number.parseInt(hex[1] ?? hex[2]!, 16);
  const char = chars.read();
  const control = CONTROL[char];
  if (control !== undefined) return control;
  if (char.charCodeAt(0) >= 128 || /\w/.test(char))
    throw new PatternError(`the escape \\${char} does not exist`);
  return char.charCodeAt(0);
}

/** Reads a class after its opening bracket. */
export function readClass(chars: CharReader): CharSet {
  const isNegated = chars.skip('^');
  const sets: CharSet[] = [];
  // A closing bracket in the first place is an ordinary character.
  for (let isFirst = true; isFirst || !chars.skip(']'); isFirst = false) {
    if (chars.isAtEnd) throw new PatternError('missing ]');
    sets.push(readPosixClass(chars) ?? readRange(chars));
  }
  const set = unionOf(sets);
  return isNegated ? complementOf(set) : set;
}

function readPosixClass(chars: CharReader): CharSet | undefined {
  const found = chars.match(/\[:(\^?)([^\]:]*):\]/y);
  if (found === undefined) return undefined;
  const set = Object.hasOwn(POSIX_CLASSES, found[2]!) ? POSIX_CLASSES[found[2]!] : undefined;
  if (set === undefined) throw new PatternError(`the character class ${found[0]} does not exist`);
  return found[1] === '^' ? complementOf(set) : set;
}

function readRange(chars: CharReader): CharSet {
  const start = readClassChar(chars);
  if (typeof start !== 'number') return start;
  // A dash before the closing bracket is an ordinary character.
  if (chars.match(/-(?!\])/y) === undefined) return rangeOf(start, start);
  const end = readClassChar(chars);
  if (typeof end !== 'number' || end < start) throw new PatternError('invalid range in [ ]');
  return rangeOf(start, end);
}

/** A character code, or the set of a class such as \d. */
function readClassChar(chars: CharReader): number | CharSet {
  if (!chars.skip('\\')) return chars.read().codePointAt(0)!;
  return readNamedClass(chars) ?? readEscapedChar(chars);
}
