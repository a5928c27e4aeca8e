import { ManualClock } from '@odradek/ports/testing';
import { expect, it, vi } from 'vitest';
import { limitsOf } from '../../app/limits.ts';
import { Counters } from '../monitoring/counters.ts';
import { Late } from '../waiting.ts';
import { RuleCalls, type Caller } from './rule-calls.ts';

function start() {
  const clock = new ManualClock();
  const limits = limitsOf(undefined);
  const calls = new RuleCalls(limits, clock, new Counters([], clock));
  const caller: Caller = { who: 'ann', onLateAnswer: vi.fn<() => void>() };
  const ask = (rule: () => unknown): unknown => calls.call(caller, { kind: 'write', rule }, rule);
  return { clock, limits, calls, caller, ask };
}

it('needs no timer for a rule that answers from a cache, and keeps nothing of its call', async () => {
  const { clock, calls, caller, ask } = start();
  const setTimeout = vi.spyOn(clock, 'setTimeout');
  expect(ask(() => true)).toBe(true);
  expect(await ask(async () => await Promise.resolve(true))).toBe(true);
  expect(setTimeout).not.toHaveBeenCalled();
  expect([caller.openCalls, calls.running.size]).toEqual([undefined, 0]);
});

it('gives a late answer to the next question, without a second call', async () => {
  const { clock, limits, caller, ask } = start();
  let answer!: (verdict: boolean) => void;
  const answered = new Promise<boolean>((resolve) => (answer = resolve));
  const rule = vi.fn<() => Promise<boolean>>(() => answered);
  const first = ask(rule);
  await vi.waitFor(() => expect(clock.pendingTimers).toBe(1));
  clock.advance(limits.ruleTimeoutMs);
  await expect(first).rejects.toThrow(Late);
  answer(true);
  await answered;
  expect(caller.onLateAnswer).toHaveBeenCalledOnce();
  expect(await ask(rule)).toBe(true);
  expect([rule.mock.calls.length, caller.openCalls, clock.pendingTimers]).toEqual([
    1,
    undefined,
    0,
  ]);
});
