/**
 * A regular expression that selects topics by their whole name. JavaScript's own regular expressions use backtracking,
 * which can take exponential time. This class does not backtrack: it tries all possible ways to match in a single pass
 * over the name. So the time grows only linearly with the length of the name.
 */
import { CHARS, WORD } from './char-set.ts';
import { compilePattern } from './compile-pattern.ts';
import type { Program } from './compile-pattern.ts';
import { parsePattern } from './parse-pattern.ts';
import type { Assertion } from './parse-pattern.ts';
import { PatternError } from './pattern-error.ts';

/** The character before a position, as far as assertions need it. */
type Before = 'nothing' | 'word' | 'other';

/**
 * The steps of the expression that are possible after some characters. The class remembers the states, so further names
 * are compared faster.
 */
interface State {
  /** Splits and assertions have not been followed yet, because they need the next character. */
  readonly steps: readonly number[];
  readonly before: Before;
  /** The successor for each character code. */
  readonly after: (State | undefined)[];
  isMatch: boolean | undefined;
}

const PATTERN_LENGTH_MAX = 10_000;
/** The limit for the remembered states of one pattern. A state counts as STATE_SIZE plus the number of its steps. */
const REMEMBERED_MAX = 50_000;
const STATE_SIZE = 50;
/** How much work one pattern may cause at once, in steps. It takes some tenths of a second. */
const WORK_MAX = 1_000_000;
/** Each further name allows more work. Usual patterns need less, because most states are known. */
const WORK_PER_NAME = 100;

export class TopicPattern {
  readonly #program: Program;
  readonly #states = new Map<string, State>();
  /** When a step was last visited. */
  readonly #visits: Uint32Array;
  #visit = 0;
  #start: State | undefined;
  #remembered = 0;
  #work = 0;

  /** Throws PatternError if the expression is invalid or too large. */
  constructor(text: string) {
    if (text.length > PATTERN_LENGTH_MAX)
      throw new PatternError(`the expression is longer than ${PATTERN_LENGTH_MAX} characters`);
    this.#program = compilePattern(parsePattern(text));
    this.#visits = new Uint32Array(this.#program.steps.length);
  }

  /** Throws PatternError if the expression has needed too much time. */
  matches(topic: string): boolean {
    this.#work = Math.max(this.#work - WORK_PER_NAME, 0);
    let state = (this.#start ??= this.#state([this.#program.start], 'nothing'));
    for (let at = 0; at < topic.length; at++) {
      const code = topic.charCodeAt(at);
      if (code >= CHARS) return false;
      state = state.after[code] ??= this.#successor(state, code);
      if (state.steps.length === 0) return false;
    }
    state.isMatch ??= this.#follow(state, undefined).some(
      (step) => this.#program.steps[step]!.type === 'match',
    );
    return state.isMatch;
  }

  #successor(state: State, code: number): State {
    const next = new Set<number>();
    for (const at of this.#follow(state, code)) {
      const step = this.#program.steps[at]!;
      if (step.type === 'char' && step.set[code] === 1) next.add(step.next);
    }
    return this.#state([...next], WORD[code] === 1 ? 'word' : 'other');
  }

  #state(steps: readonly number[], before: Before): State {
    const key = `${before} ${steps.join()}`;
    const known = this.#states.get(key);
    if (known !== undefined) return known;
    this.#remembered += steps.length + STATE_SIZE;
    if (this.#remembered > REMEMBERED_MAX) {
      this.#states.clear();
      this.#start = undefined;
      this.#remembered = 0;
    }
    const state: State = { steps, before, after: [], isMatch: undefined };
    this.#states.set(key, state);
    return state;
  }

  /** Follows all splits and assertions. Returns the steps that take a character or end the match. */
  #follow({ steps, before }: State, next: number | undefined): readonly number[] {
    const reached: number[] = [];
    const open = [...steps];
    this.#visit += 1;
    for (let at = open.pop(); at !== undefined; at = open.pop()) {
      if (this.#visits[at] === this.#visit) continue;
      this.#visits[at] = this.#visit;
      if (++this.#work > WORK_MAX) throw new PatternError('the expression needs too much time');
      const step = this.#program.steps[at]!;
      if (step.type === 'split') open.push(step.next, step.other);
      else if (step.type !== 'assertion') reached.push(at);
      else if (holds(step.assertion, before, next)) open.push(step.next);
    }
    return reached;
  }
}

function holds(assertion: Assertion, before: Before, next: number | undefined): boolean {
  const isBoundary = (before === 'word') !== (next !== undefined && WORD[next] === 1);
  switch (assertion) {
    case 'start':
      return before === 'nothing';
    case 'end':
      return next === undefined;
    case 'wordBoundary':
      return isBoundary;
    case 'noWordBoundary':
      return !isBoundary;
  }
}
