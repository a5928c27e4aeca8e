/**
 * Estimates the work of compiling a regular expression, from its text. re2js unrolls repetitions and cannot be
 * interrupted: a thousand characters can become a million instructions, which take a second. So the size has to be
 * known before the compilation.
 */

/** One piece of RE2's syntax. No alternative can fail after its first characters, so nothing is read twice. */
const TOKEN =
  /\\Q[^]*?(?:\\E|$)|\\[pPx]\{[^}]*\}?|\\[pP][^]|\\x[\da-fA-F]{2}|\\[^]|\[\^?\]?(?:\[:\^?[a-z]{1,6}:\]|\\[^]|[^\]])*\]?|\(\?[imsU-]{0,8}[):]|\{(\d{1,9})(,\d{0,9})?\}|[^]/g;
/** These pieces are no expression: a repetition after them repeats what stands before them. */
const NOTHING = /^(?:\(\?[imsU-]*\)|\\Q\\E)$/;
/** Flags that are too long for `TOKEN`. Nobody needs them. */
const MANY_FLAGS = /\(\?[imsU-]{9}/;
const IGNORES_CASE = /\(\?[msU-]*i/;
const UNICODE_CLASS = /\\[pP]/g;
const WIDE_CHARACTER = /\\x\{|[\u0100-\uffff]/g;
const OPEN_CLASS_NAME = /\[:(?!\^?[a-z]{1,6}:\])/g;
/** For each `[:` in a class, re2js searches the rest of the text for `:]`. */
const OPEN_CLASS_NAME_COST = 100;
/** A class such as `\pL` has hundreds of ranges. */
const UNICODE_CLASS_COST = 200;
/** To ignore case, re2js visits each character of a range. A range can have a hundred thousand. */
const WIDE_RANGE_COST = 2_000;
/** Parts that may be left out are all tried at once, for each character of a name. That cannot be interrupted either. */
const BRANCH_COST = 5;

interface Group {
  /** The instructions of the group so far. */
  size: number;
  /** The part of `size` that a repetition would repeat. */
  last: number;
}

/** In instructions. Never less than the program has, apart from the few that every program has. */
export function compileCost(text: string): number {
  if (MANY_FLAGS.test(text)) return Infinity;
  const wideCost = IGNORES_CASE.test(text) ? WIDE_RANGE_COST : 0;
  const outer: Group[] = [];
  let group: Group = { size: 0, last: 0 };
  let classes = count(text, UNICODE_CLASS) * UNICODE_CLASS_COST;
  const add = (size: number, last = size): void => {
    group.size += size;
    group.last = last;
  };
  const repeat = (times: number, branches: number): void => {
    const size = group.last * Math.max(times, 1) + branches * BRANCH_COST;
    add(size - group.last, size);
  };
  for (const [token, min, upTo] of text.matchAll(TOKEN)) {
    if (NOTHING.test(token)) continue;
    if (min !== undefined) {
      const max = upTo === undefined || upTo === ',' ? Number(min) : Number(upTo.slice(1));
      repeat(max, upTo === ',' ? 2 : Math.max(max - Number(min), 0));
      // With a leading zero, the braces are ordinary characters.
      if (/[{,]0\d/.test(token)) add(token.length, Math.max(group.last, 1));
    } else if (token === '*') repeat(1, 2);
    else if (token === '+' || token === '?') repeat(1, 1);
    else if (token === '|') add(isEmpty(group) ? 1 + BRANCH_COST : 1, 0);
    else if (token.startsWith('(')) {
      outer.push(group);
      group = { size: token === '(' ? 2 : 0, last: 0 };
    } else if (token === ')') {
      const size = group.size + (isEmpty(group) ? BRANCH_COST : 0);
      group = outer.pop() ?? group;
      add(size);
    } else if (token.startsWith('\\Q')) add(token.length, 1);
    else {
      if (token.startsWith('[')) {
        classes += count(token, WIDE_CHARACTER) * wideCost;
        classes += count(token.slice(1), OPEN_CLASS_NAME) * OPEN_CLASS_NAME_COST;
      }
      add(1);
    }
  }
  const cost = outer.reduce((sum, it) => sum + it.size, group.size + classes);
  return Number.isNaN(cost) ? Infinity : cost;
}

/** An empty alternative needs an instruction, too. */
const isEmpty = ({ last }: Group): boolean => last === 0;

const count = (text: string, what: RegExp): number => text.match(what)?.length ?? 0;
