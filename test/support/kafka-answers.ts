/**
 * Keeps the answers of a real Apache Kafka in a file, so that tests can compare Odradek with them without Java. The
 * campaign `apache-kafka` asks Kafka itself, and writes the file again. A line is one answer, as JSON.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import { kafkaVersion } from './java.ts';

type Line = readonly [question: string, answer: unknown];

/** Drops what JSON cannot hold, so that a fresh answer is compared in the same form as a stored one. */
const asStored = (answer: unknown): unknown => JSON.parse(JSON.stringify(answer ?? null, inOrder));

/** Kafka lists the parts of some answers in a random order, which must not change the file. */
const inOrder = (_: string, value: unknown): unknown => {
  if (typeof value === 'bigint') return `${value}`;
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
};

export class KafkaAnswers {
  readonly #file: URL;
  readonly #stored: ReadonlyMap<string, unknown>;
  readonly #fresh = new Map<string, unknown>();

  constructor(folder: URL) {
    this.#file = new URL(`kafka-${kafkaVersion()}.jsonl`, folder);
    const lines = existsSync(this.#file) ? readFileSync(this.#file, 'utf8').trim().split('\n') : [];
    this.#stored = new Map(lines.map((line) => JSON.parse(line) as Line));
  }

  /** `answers` has Odradek's answer, followed by Kafka's if Kafka runs. `detail` is shown if they differ. */
  expectSame(question: string, answers: readonly unknown[], detail = ''): void {
    if (answers.length > 1) this.#fresh.set(question, asStored(answers[1]));
    const known = answers.length > 1 ? this.#fresh : this.#stored;
    if (!known.has(question))
      throw new Error(
        `Apache Kafka's answer to "${question}" is not stored. Run: npm run campaign -- --only apache-kafka --minutes 1`,
      );
    expect.soft(asStored(answers[0]), `${question} ${detail}`).toEqual(known.get(question));
  }

  /** The stored answer, for a test that compares only a part of it. */
  answerTo(question: string): unknown {
    return this.#stored.get(question);
  }

  /** Replaces the file with the answers that Kafka gave in this run, if it ran. */
  save(): void {
    if (this.#fresh.size > 0)
      writeFileSync(this.#file, [...this.#fresh].map((it) => `${JSON.stringify(it)}\n`).join(''));
  }
}
