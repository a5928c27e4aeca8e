/** Vitest fails at an unhandled rejection, which would end a server. */
import { topic } from '@odradek/client';
import { withVersion } from '@odradek/client/versions';
import type { Clock } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol/utf8';
import { describe, expect, it } from 'vitest';
import { refuse } from '../app/refusal.ts';
import { RefusalGuard } from '../refusals/refusal-guard.ts';
import type { Mutation } from './api.ts';
import { runDraft, type StoredRows } from './draft.ts';
import { mutation } from './mutation.ts';

type Run = (tx: Parameters<Mutation['run']>[0]) => unknown;

const rowOf = (tags: unknown) => ({ value: utf8Encode(JSON.stringify({ tags })), headers: [] });
const rows = new Map([
  ['a', rowOf('x')],
  ['large', { ...rowOf(['x'.repeat(200_000)]), headers: withVersion([], 2) }],
]);
const STORED: StoredRows = {
  get: (key) => (key === 'bad' ? rowOf(null) : rows.get(key)),
  select: (_, skipped) => new Map([...rows].filter(([key]) => !skipped.has(key))),
  count: () => rows.size,
};
const cards = topic('cards', {
  keep: 'latest',
  version: 2,
  migrate: { 2: { convert: { tags: (text) => text.split(',') } } },
});

function start(run: Run, stored = STORED, nowMs = () => 0) {
  const lateUses: Error[] = [];
  const timers: (() => void)[] = [];
  const clock = {
    setTimeout: (fire: () => void) => timers.push(fire),
    clearTimeout() {},
    monotonicMs: () => nowMs(),
  } as unknown as Clock;
  const context = {
    user: { id: 'ann' },
    room: 'r',
    params: {},
    isServer: true,
    timestampMs: 0,
    eventKeyOf: String,
  };
  const guard = new RefusalGuard({ clock });
  const host = { clock, guard, timeoutMs: 1000, onLateUse: (error: Error) => lateUses.push(error) };
  const verdict = runDraft(mutation('m', { topic: cards, run }), undefined, context, stored, host);
  return { verdict, lateUses, timers };
}

const failure = (text: string) => ({
  errorName: 'MutationFailed',
  cause: { message: expect.stringContaining(text) },
});

describe('a mutation', () => {
  it.each<[string, Run]>([
    [
      'reads',
      async (tx) => {
        for (;;) await tx.get('none');
      },
    ],
    [
      'reads a large row',
      async (tx) => {
        for (;;) await tx.get('large');
      },
    ],
    [
      'lists and catches',
      async (tx) => {
        for (;;) await tx.list().catch(() => {});
      },
    ],
    [
      'awaits nothing',
      (tx) => {
        for (;;) void tx.get('a');
      },
    ],
  ])('is refused for an endless loop that %s', async (_, run) => {
    expect(await start(run).verdict).toMatchObject(failure('endless loop'));
  });

  it('learns of a failed step once, so that it can clean up but not spin', async () => {
    let count = 0;
    let verdict: unknown;
    await new Promise<void>((caught) => {
      verdict = start(async (tx) => {
        for (;;) await tx.update('none', {}).catch(() => (count++, caught()));
      }).verdict;
    });
    expect([await verdict, count]).toMatchObject([{ errorName: 'RowMissing' }, 1]);
  });

  it.each<[string, Run]>([
    ['a read', (tx) => void tx.get('a')],
    [
      'reads and writes',
      (tx) => ['a', 'b'].forEach(async (key) => tx.set(key, { was: await tx.get(key) })),
    ],
    [
      'a write that more follows',
      (tx) =>
        ['a'].forEach(async (key) => {
          await tx.delete(key);
          await tx.set('b', {});
        }),
    ],
  ])('is refused if it returns without waiting for %s', async (_, run) => {
    expect(await start(run).verdict).toMatchObject(failure('`await` missing'));
  });

  it.each(['get', 'list', 'query', 'count'] as const)(
    'is refused if it never awaits `tx.%s`, also if that is done before it returns',
    async (method) => {
      const { verdict } = start(async (tx) => {
        const read: unknown = method === 'get' ? tx.get('none') : tx[method]();
        if (read) await tx.delete('a');
      });
      expect(await verdict).toMatchObject(failure(`\`tx.${method}\` was never awaited`));
    },
  );

  it.each<[string, Run]>([
    ['returns it', (tx) => tx.get('a')],
    ['passes it to Promise.all', (tx) => Promise.all([tx.get('a'), tx.count()])],
    ['calls `then`', (tx) => tx.get('a').then(() => 1)],
    ['awaits its `catch`', async (tx) => void (await tx.get('a').catch(() => {}))],
    [
      'awaits it after another one',
      async (tx) => {
        const first = tx.get('a');
        return [await tx.get('none'), await first];
      },
    ],
  ])('has awaited a read if it %s', async (_, run) => {
    expect(await start(run).verdict).toHaveProperty('changes');
  });

  it.each([0, 1])('keeps its own refusal if it leaves read %i of two behind', async (left) => {
    const { verdict } = start(async (tx) => {
      await [tx.get('a'), tx.get('none')][1 - left];
      return refuse('no');
    });
    expect(await verdict).toEqual({ errorName: 'NotAllowed', reason: 'no' });
  });

  it('is refused with a refusal that it has dropped, and not for what follows from that', async () => {
    const { verdict, timers } = start(async (tx) => {
      if (!(await tx.get('none'))) refuse('no such card');
      await tx.update('none', {});
    });
    // The timer of the first run is set. The next one begins the second run.
    timers.push = (runAgain) => {
      timers.push = () => 0;
      queueMicrotask(runAgain);
      return 0;
    };
    expect(await verdict).toEqual({ errorName: 'NotAllowed', reason: 'no such card' });
  });

  it.each([0, 3])(
    'leaves no rejection in a forgotten function, with %i more steps',
    async (count) => {
      const { verdict } = start(async (tx) => {
        ['none'].forEach(async (key) => await tx.update(key, {}));
        for (let at = 0; at < count; at++) await tx.get('a');
      });
      expect(await verdict).toMatchObject({ errorName: 'RowMissing' });
    },
  );

  it('keeps writes for which no code waits', async () => {
    const { verdict } = start((tx) => ['a', 'b'].forEach((key) => void tx.delete(key)));
    expect(await verdict).toEqual({
      tables: new Map([['', cards]]),
      changes: new Map([
        ['a', null],
        ['b', null],
      ]),
      removals: new Map([
        ['a', 'row'],
        ['b', 'row'],
      ]),
    });
  });

  it('changes nothing after its verdict, and the attempt is reported once', async () => {
    let late!: () => Promise<void>;
    const { verdict, lateUses } = start((tx) => void (late = async () => await tx.delete('a')));
    await verdict;
    void late();
    void late();
    expect([await verdict, lateUses.length]).toEqual([
      { changes: new Map(), removals: new Map(), tables: new Map([['', cards]]) },
      1,
    ]);
  });

  it('is refused for a row that cannot be migrated, but not for one that cannot be read now', async () => {
    const run: Run = (tx) => tx.get('bad');
    expect(await start(run).verdict).toMatchObject({
      errorName: 'SchemaMismatch',
      cause: expect.any(Error),
    });
    const away = { ...STORED, get: () => Promise.reject(new Error('away')) };
    await expect(start(run, away).verdict).rejects.toThrow('away');
  });

  it('lets others go on, and reaches the end of its steps before a timer can end it', async () => {
    let nowMs = 0;
    const run: Run = async (tx) => {
      for (; ; nowMs += 1 / 8) await tx.get('none');
    };
    const { verdict, timers } = start(run, STORED, () => nowMs);
    let pauseCount = 0;
    timers.push = (resume) => {
      queueMicrotask(nowMs < 1000 ? resume : timers[0]!);
      return ++pauseCount;
    };
    expect(await verdict).toMatchObject(failure('endless loop'));
    expect(pauseCount).toBeGreaterThan(40);
  });

  it('may throw its refusal', async () => {
    const { verdict } = start(() => Promise.reject({ refused: 'low' }));
    expect(await verdict).toEqual({ errorName: 'NotAllowed', reason: 'low' });
  });

  it('ends at its timeout', async () => {
    const { verdict, timers } = start(() => new Promise(() => {}));
    timers[0]!();
    expect(await verdict).toMatchObject({ cause: { retriable: true } });
  });
});
