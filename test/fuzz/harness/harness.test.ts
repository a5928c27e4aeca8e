/** Tests that the fuzzer finds each kind of defect that it looks for. */
import { seeded } from '@odradek/protocol/testing';
import { describe, expect, it } from 'vitest';
import { check } from './check.ts';
import { mutatedInputs } from './mutation.ts';
import type { Outcome, Target } from './target.ts';

const checked = (run: (input: string) => unknown): Promise<Outcome> => {
  const target: Target<string> = {
    name: 'a parser',
    wellFormed: () => 'input',
    run: (input) => (run(input), 'accepted'),
    isRefusal: () => true,
  };
  return check(target, 'input', 'here');
};
const throwing = (error: unknown) => (): never => {
  throw error;
};
const endless = (depth: number): number => endless(depth + 1) + 1;

describe('the fuzzer', () => {
  it('lets a parser accept and refuse', async () => {
    expect(await checked((input) => input.length)).toBe('accepted');
    expect(await checked(throwing(new Error('no such word')))).toBe('refused');
  });

  it.each([
    ['a TypeError', throwing(new TypeError('undefined has no length'))],
    ['a wrapped RangeError', throwing(new Error('invalid', { cause: new RangeError('offset') }))],
    ['an error without a message', throwing(new Error())],
    ['a stack overflow', () => endless(0)],
  ])('finds %s', async (_, run) => {
    await expect(checked(run)).rejects.toThrow(/here: .* is not a clear refusal.*"input"/);
  });

  it.each([
    ['objects', () => Array.from({ length: 100_000 }, (_, at) => ({ at }))],
    ['a buffer', () => new Uint8Array(2 ** 26)],
  ])('finds memory in %s', async (_, run) => {
    await expect(checked(run)).rejects.toThrow(/bytes were allocated/);
  });

  it('finds long work that allocates nothing', async () => {
    const work = (): void => {
      const before = process.cpuUsage();
      while (process.cpuUsage(before).user < 60_000) /^(a+)+$/.test(`${'a'.repeat(18)}b`);
    };
    await expect(checked(work)).rejects.toThrow(/processor time/);
  });

  it('derives its inputs from the seed, and keeps them within the size', () => {
    const inputsOf = (seed: number): Uint8Array[] => {
      const wellFormed = (): Uint8Array => Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
      const inputs = mutatedInputs({ wellFormed }, seeded(seed), 100);
      return Array.from({ length: 200 }, () => inputs.next().value);
    };
    expect(inputsOf(1)).toEqual(inputsOf(1));
    expect(inputsOf(1)).not.toEqual(inputsOf(2));
    expect(Math.max(...inputsOf(1).map((input) => input.length))).toBe(100);
  });
});
