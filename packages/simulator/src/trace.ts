/**
 * Records the trace of a simulation run: readable lines of text, and a hash of all events. To save memory, it keeps
 * only the recent lines and those about important events (milestones). The hash shows whether two runs with the same
 * seed produced the same events.
 */
import type { Process } from './time/process.ts';

export interface TraceLine {
  readonly atMs: number;
  /** What the line is about: a process, a machine, a partition or a part of the simulation. */
  readonly source: string;
  readonly text: string;
}

/** Enough to see what led to a violation, and few enough for thousands of seeds. */
const LINES_EACH = 60;
const MILESTONES_MAX = 400;

const scratch = (): { float: Float64Array; words: Uint32Array } => {
  const float = new Float64Array(1);
  return { float, words: new Uint32Array(float.buffer) };
};

export class Trace {
  #low = 0x811c9dc5;
  #high = 0x01000193;
  readonly #scratch = scratch();
  readonly #kinds = new Map<string, number>();
  /** By source. */
  readonly #lines = new Map<string, TraceLine[]>();
  readonly #milestones: TraceLine[] = [];
  readonly #print: ((line: TraceLine) => void) | undefined;
  #nowMs = 0;

  /** `print` receives each line as soon as it is added. */
  constructor(print?: (line: TraceLine) => void) {
    this.#print = print;
  }

  event(atMs: number, process: Process | undefined, kind: string): void {
    this.#nowMs = atMs;
    this.#scratch.float[0] = atMs;
    this.mix(this.#scratch.words[0]!);
    this.mix(this.#scratch.words[1]!);
    this.mix((process?.id ?? 0) * 64 + this.#numberOf(kind));
  }

  /** Adds a number to the hash. It must be the same in every run of the seed. */
  mix(word: number): void {
    this.#low = Math.imul(this.#low ^ word, 0x01000193);
    this.#high = Math.imul(this.#high ^ (word >>> 7) ^ this.#low, 0x85ebca6b);
  }

  /** Adds the bytes of a message to the hash. */
  mixBytes(bytes: Uint8Array): void {
    let low = this.#low;
    for (let i = 0; i < bytes.length; i += 1) low = Math.imul(low ^ bytes[i]!, 0x01000193);
    this.#low = low;
    this.mix(bytes.length);
  }

  get hash(): string {
    return hex(this.#high) + hex(this.#low);
  }

  /** Adds a line about `source`. */
  add(source: string, text: string): TraceLine {
    const line = { atMs: this.#nowMs, source, text };
    const lines = this.#lines.get(source);
    if (lines === undefined) this.#lines.set(source, [line]);
    else {
      lines.push(line);
      if (lines.length > LINES_EACH * 2) lines.splice(0, LINES_EACH);
    }
    this.#print?.(line);
    return line;
  }

  /** Adds a line that also belongs to the timeline of the whole run: faults, starts and stops. */
  milestone(source: string, text: string): void {
    this.#milestones.push(this.add(source, text));
    if (this.#milestones.length > MILESTONES_MAX * 2) this.#milestones.splice(0, MILESTONES_MAX);
  }

  get milestones(): readonly TraceLine[] {
    return this.#milestones.slice(-MILESTONES_MAX);
  }

  lastLines(source: string, count = LINES_EACH): readonly TraceLine[] {
    return (this.#lines.get(source) ?? []).slice(-count);
  }

  get sources(): readonly string[] {
    return [...this.#lines.keys()];
  }

  #numberOf(kind: string): number {
    let number = this.#kinds.get(kind);
    if (number === undefined) this.#kinds.set(kind, (number = this.#kinds.size));
    return number;
  }
}

const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, '0');
