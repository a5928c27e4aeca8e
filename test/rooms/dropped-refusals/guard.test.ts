/** Tests that a refusal without `return` refuses its own call and no other, on real event loops. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mutation, topic } from '@odradek/rooms';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createNodeAsyncContext } from '../../../packages/node/src/rooms/async-context.ts';
import { refuse } from '../../../packages/rooms/src/app/refusal.ts';
import { runDraft } from '../../../packages/rooms/src/mutations/draft.ts';
import { claimants } from '../../../packages/rooms/src/refusals/ledger.ts';
import { RefusalGuard } from '../../../packages/rooms/src/refusals/refusal-guard.ts';
import type { Trace } from '../../../packages/rooms/src/refusals/tracer.ts';
import { startWorkerd } from '../../edge/workerd.ts';
import { clock, guardWith, io, runCrowd } from './crowd.ts';

const slipped = async (): Promise<boolean> => {
  await io();
  refuse('no');
  return true;
};

describe.each([
  ['AsyncLocalStorage', createNodeAsyncContext<Trace>],
  ['stack traces', () => undefined],
])('with %s', (_, contextOf) => {
  it('each call of a crowd gets its own verdict, and tracing ends with them', async () => {
    for (let seed = 1; seed <= 12; seed++)
      expect(await runCrowd(guardWith(contextOf()).guard, seed)).toEqual([]);
    expect(claimants().size).toBe(0);
  });

  it('calls without slips run once', async () => {
    const { guard, warnings } = guardWith(contextOf());
    const gate = io();
    const rule = vi.fn<(number: number) => unknown>(
      async (number) => (await gate, number % 2 === 0 || refuse('odd')),
    );
    await Promise.all([0, 1, 2, 3].map(async (number) => guard.call(rule, () => rule(number))));
    expect([rule.mock.calls.length, warnings]).toEqual([4, []]);
  });

  it('a function that has slipped is reported once, and is not repeated', async () => {
    const { guard, warnings } = guardWith(contextOf());
    let runCount = 0;
    const rule = (): Promise<boolean> => (runCount++, slipped());
    for (let count = 0; count < 3; count++)
      expect(await guard.call(slipped, rule)).toEqual({ refused: 'no' });
    expect([runCount, warnings]).toEqual([3, [{ name: 'slipped', reason: 'no' }]]);
  });

  it('a user who keeps hitting a slip does not hold up another', async () => {
    const { guard } = guardWith(contextOf());
    await guard.call(slipped, slipped);
    const others: unknown[] = [];
    const patient = async (): Promise<boolean> => {
      others.push(guard.call(slipped, slipped));
      await io(3);
      return true;
    };
    expect(await guard.call(patient, patient)).toBe(true);
    expect(await Promise.all(others)).toEqual([{ refused: 'no' }]);
  });

  it('a mutation is refused that drops a refusal after a read from the disk', async () => {
    const careless = mutation('careless', {
      topic: topic('cards', { keep: 'latest' }),
      async run(tx) {
        if (!(await tx.get('a'))) refuse('no such card');
        await tx.delete('a');
      },
    });
    const stored = { get: () => io() } as never;
    const host = { clock, guard: guardWith(contextOf()).guard, timeoutMs: 60_000, onLateUse() {} };
    const verdict = await runDraft(careless, undefined, {} as never, stored, host);
    expect(verdict).toEqual({ errorName: 'NotAllowed', reason: 'no such card' });
  });

  it('a constant of a module that a rule imports does not refuse', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'odradek-refusals-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const path = join(folder, 'reasons.cjs');
    writeFileSync(path, "exports.NO = globalThis.refuseInTest('for later');");
    vi.stubGlobal('refuseInTest', refuse);
    onTestFinished(() => void vi.unstubAllGlobals());
    const rule = async (): Promise<boolean> => {
      await io();
      return createRequire(path)(path).NO.refused === 'for later';
    };
    expect(await guardWith(contextOf()).guard.call(rule, rule)).toBe(true);
  });

  it('a call is refused whose helper would not refuse again, because it caches its result', async () => {
    let cached: Promise<unknown> | undefined;
    const helper = async (): Promise<unknown> => (await io(), refuse('no'));
    const rule = async (): Promise<boolean> => {
      await (cached ??= helper());
      return true;
    };
    expect(await guardWith(contextOf()).guard.call(rule, rule)).toEqual({ refused: 'no' });
  });

  it('a function that has answered at once is refused when it later slips in a promise', async () => {
    const { guard } = guardWith(contextOf());
    const subject = {};
    expect(guard.call(subject, () => true)).toBe(true);
    expect(await guard.call(subject, slipped)).toEqual({ refused: 'no' });
  });

  it('a function that has answered at once is refused when its helper slips and caches', async () => {
    const { guard } = guardWith(contextOf());
    let cached: Promise<unknown> | undefined;
    const slow = async (): Promise<boolean> => (await (cached ??= slipped()), true);
    const subject = {};
    expect(guard.call(subject, () => true)).toBe(true);
    expect(await guard.call(subject, slow)).toEqual({ refused: 'no' });
    expect(claimants().size).toBe(0);
  });

  it('a refusal without a reason is a returned one like any other', () => {
    const { guard, warnings } = guardWith(contextOf());
    const rule = (): unknown => refuse(undefined as never);
    expect([guard.call(rule, rule), warnings]).toEqual([{ refused: 'this is not allowed' }, []]);
  });

  it.each([0, 2])(
    'a refusal in a pooled callback, %i reads before the end, does not allow',
    async (reads) => {
      const callbacks: (() => void)[] = [];
      const connection = setInterval(() => callbacks.shift()?.(), 1);
      const rule = async (): Promise<boolean> => {
        await new Promise<void>((resolve) => callbacks.push(() => (refuse('no'), resolve())));
        for (let read = 0; read < reads; read++) await io();
        return true;
      };
      const verdict = Promise.resolve(guardWith(contextOf()).guard.call(rule, rule));
      await expect(verdict.finally(() => clearInterval(connection))).rejects.toMatchObject({
        message: expect.stringContaining('refuse("no")'),
        retriable: true,
      });
    },
  );
});

it('a route that refuses during every run does not hold up a call on Node', async () => {
  const requests: (() => void)[] = [];
  const route = setInterval(() => requests.shift()?.(), 1);
  const rule = async (): Promise<boolean> => {
    await new Promise<void>((resolve) => requests.push(() => void refuse('of a route'), resolve));
    await io();
    return true;
  };
  const verdict = Promise.resolve(guardWith(createNodeAsyncContext()).guard.call(rule, rule));
  expect(await verdict.finally(() => clearInterval(route))).toBe(true);
});

it('a steady stream of refusals from a route holds up a call only until the route is known', async () => {
  // An earlier test's doubt has started the learning, which would know the route between two runs.
  delete Reflect.get(globalThis, Symbol.for('odradek.refusals')).isOtherCode;
  const { guard } = guardWith(undefined);
  const requests: (() => void)[] = [];
  const route = setInterval(() => (refuse('of a route'), requests.shift()?.()), 1);
  onTestFinished(() => clearInterval(route));
  const nextRequest = (): Promise<void> => new Promise((resolve) => requests.push(resolve));
  const rule = async (): Promise<boolean> => (await nextRequest(), true);
  await expect(guard.call(rule, rule)).rejects.toMatchObject({ retriable: true });
  await nextRequest();
  expect(await guard.call(rule, rule)).toBe(true);
  expect(await guard.call(slipped, slipped)).toEqual({ refused: 'no' });
});

describe.each([
  ['AsyncLocalStorage alone', () => ({ ...createNodeAsyncContext<Trace>(), watch: undefined })],
  ['stack traces', () => undefined],
])('a server with %s that is never idle, beside a route that keeps refusing', (_, contextOf) => {
  function startBusyServer(ruleTimeoutMs: number) {
    delete Reflect.get(globalThis, Symbol.for('odradek.refusals')).isOtherCode;
    const { guard } = guardWith(contextOf() as never, ruleTimeoutMs);
    const requests: (() => void)[] = [];
    const nextRequest = (): Promise<void> => new Promise((resolve) => requests.push(resolve));
    const rule = async (): Promise<boolean> => (await nextRequest(), await nextRequest(), true);
    const verdicts: unknown[] = [];
    const calls: Promise<unknown>[] = [];
    const note = (verdict: unknown): number => verdicts.push(verdict);
    let isBusy = true;
    // Each call is open for two requests, and each request begins one.
    const route = setInterval(() => {
      refuse('of a route');
      if (isBusy) calls.push(Promise.resolve(guard.call(rule, rule)).then(note, note));
      for (const resume of requests.splice(0)) resume();
    }, 1);
    onTestFinished(async () => {
      isBusy = false;
      await Promise.all(calls);
      clearInterval(route);
    });
    return { guard, verdicts, nextRequest };
  }

  it('learns the route in a pause, and still refuses a slip', async () => {
    const { guard, verdicts, nextRequest } = startBusyServer(60_000);
    while (!verdicts.includes(true)) await nextRequest();
    expect(verdicts[0]).toMatchObject({ name: 'RefusalInDoubt' });
    expect(await guard.call(slipped, slipped)).toEqual({ refused: 'no' });
  });

  it('does not hold up a call that an open call waits for', async () => {
    const { guard, verdicts, nextRequest } = startBusyServer(3_600_000);
    const inner = async (): Promise<boolean> => true;
    await guard.call(inner, inner);
    const outer = async (): Promise<unknown> => {
      while (verdicts.length === 0) await nextRequest();
      return await guard.call(inner, inner);
    };
    expect(await guard.call(outer, outer)).toBe(true);
  });

  it('ends a pause although a call hangs, and learns once that has ended', async () => {
    const { guard, verdicts, nextRequest } = startBusyServer(20);
    let resolve!: (verdict: unknown) => void;
    const promise = new Promise((done) => (resolve = done));
    const hanging = guard.call(promise, () => promise);
    while (verdicts.length === 0) await nextRequest();
    const quick = async (): Promise<boolean> => true;
    await guard.call(quick, quick);
    expect(await guard.call(quick, quick)).toBe(true);
    resolve(refuse('late'));
    await hanging;
    while (!verdicts.includes(true)) await nextRequest();
  });
});

it('a page, which has no context, tells predictions apart that run in step', async () => {
  const guard = new RefusalGuard({ clock });
  const predict = async (reason: string): Promise<boolean> => {
    await undefined;
    if (reason) refuse(reason);
    return true;
  };
  const verdicts = ['a', '', 'b'].map(async (it) => guard.call(predict, () => predict(it)));
  expect(await Promise.all(verdicts)).toEqual([{ refused: 'a' }, true, { refused: 'b' }]);
});

it('a refusal counts that another copy of the package has made', async () => {
  const path = '../../../packages/rooms/src/refusals/ledger.ts?copy';
  const copy = await import(/* @vite-ignore */ path);
  expect(copy.claimants).not.toBe(claimants);
  const rule = (): boolean => (copy.noteMade({ refused: 'no' }), true);
  expect(guardWith(undefined).guard.call(rule, rule)).toEqual({ refused: 'no' });
});

it.each([[[]], [['nodejs_compat']]])('workerd judges crowds with the flags %j', async (flags) => {
  const entry = new URL('worker.ts', import.meta.url);
  await using workerd = await startWorkerd({ entry, objects: {}, compatibilityFlags: flags });
  const response = await workerd.fetch('/');
  expect(await response.json()).toEqual({ hasContext: flags.length > 0, wrong: [] });
});
