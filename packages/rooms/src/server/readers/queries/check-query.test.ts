import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it } from 'vitest';
import { defineApp } from '../../../app/define-app.ts';
import { wholeTable } from '../../../queries/selection.ts';
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../../records/digest.ts';
import { recordKeyOf } from '../../../records/keys.ts';
import type { Between } from '../../../store/table/keys.ts';
import { viewOf } from '../../admission/views.ts';
import { LogRecord } from '../../log/log-record.ts';
import { checkQuery } from './check-query.ts';
import type { NoQuery, Query } from './query-names.ts';
import { HOLD_MS_MAX } from './query-sender.ts';
import { stampOf, stamped } from './user-stamp.ts';

const ann = { id: 'ann' };
const app = defineApp({
  topics: [topic('work', { keep: 'latest' }), topic('open', { keep: 'latest' })],
  authenticate: () => ann,
  rooms: {
    firm: { read: () => true, view: { work: (_, { key }) => key !== 'b' && { only: ['id'] } } },
  },
  // A step of a scan then reads one row.
  limits: { user: { scannedRowsPerSecond: 4 } },
});
const rows = ['a', 'b', 'c'].map(
  (key, offset) =>
    new LogRecord({
      offset,
      timestampMs: 1,
      key: recordKeyOf('firm', key),
      value: utf8Encode('{"id":1,"price":2}'),
      headers: [],
    }),
);

const ROWS: Query = {
  name: 'work',
  selection: wholeTable(''),
  isViewed: true,
  isPlain: false,
  bytes: 100,
};
const COUNT: Query = { ...ROWS, selection: { ...wholeTable(''), limit: 0 } };
const ABSENT: NoQuery = { errorName: 'Unavailable', reason: 'no such index' };

const VALID = { type: 'checked', id: 1, verdict: 'valid' };
const DELETED = { type: 'checked', id: 1, verdict: 'deleted' };
const CHANGED = { ...VALID, changedAt: 8 };

/** Time passes only while the check waits. */
function start() {
  const state = { nowMs: 1000, rateFreeAtMs: 0, isIndexed: true, bytesMax: Infinity };
  /** For each step, the bytes that the user was charged with at its beginning. */
  const held: number[] = [];
  const store = {
    step(run: () => boolean): boolean {
      if (held.push(account.heldBytes) > 20) throw new Error('the check does not end');
      return run();
    },
    indexes: { has: () => true, isBuilt: () => state.isIndexed, isBeingChecked: () => false },
    rooms: { get: () => ({ rows: rows.length }) },
    rows: {
      between(_: string, { after, before }: Between, { count }: { count: number }) {
        const found = rows.filter(({ offset }) => offset > after && offset < before);
        return {
          rows: found.slice(0, count).map((it) => it.toRow()),
          isAll: found.length <= count,
        };
      },
    },
  };
  const partition = {
    client: { topic: 'work' },
    nextOffset: rows.length,
    ask: async (read: (it: typeof store) => unknown) => read(store),
    whyUnstable: () => undefined,
    changes: { until: async () => (state.isIndexed = true) },
  };
  const account = {
    heldBytes: 0,
    whyFull: (more: number) => (account.heldBytes + more > state.bytesMax ? 'full' : undefined),
    readsOf: () => ({ run: (_: unknown, read: () => unknown) => read() }),
  };
  const logs = { secret: 's', of: () => ({ partition }) };
  const services = { app, logs, clock: { monotonicMs: () => state.nowMs } } as never;
  const page = {
    services,
    account,
    user: async () => ann,
    allowance: { waitMs: () => Math.max(0, state.rateFreeAtMs - state.nowMs), take() {} },
    changes: {
      async until(holds: () => boolean, timeoutMs: number) {
        if (!holds()) state.nowMs += timeoutMs;
      },
    },
  };
  const after = stamped({ offset: 7, timestampMs: 5000 }, stampOf(services, ann));
  const request = {
    type: 'check',
    id: 1,
    room: 'firm',
    topic: 'work',
    views: true,
    after,
  } as const;
  const checkAfter =
    (doubtedMs: number) =>
    (query: Query | NoQuery, more: object = {}) =>
      checkQuery(page as never, { ...request, ...more }, query, doubtedMs);
  const view = viewOf(services, ann, 'firm', 'work', '')!;
  const digest = rows
    .flatMap((row) => view(row) ?? [])
    .reduce((sum, row) => toggleRow(sum, row.offset, digestTimeOf(row)), EMPTY_DIGEST);
  return {
    state,
    account,
    held,
    /** The answer with the digest of the rows that the view shows. */
    compared: { ...VALID, digest },
    check: checkAfter(-Infinity),
    /** As `check`, for a copy that is older than the last recheck. */
    checkSuspect: checkAfter(9000),
  };
}

describe('the check of a stored copy', () => {
  it('fails for a query that the server lacks, but deletes a copy that may have hidden rows', async () => {
    const { check } = start();
    expect(await check(ABSENT, { topic: 'open?x' })).toEqual({ type: 'failed', id: 1, ...ABSENT });
    expect(await check(ABSENT, { topic: 'work?x' })).toEqual(DELETED);
  });

  it('deletes the copy of a page that does not know views, if the table has one', async () => {
    const { check } = start();
    expect(await check(ROWS, { views: false })).toEqual(DELETED);
    expect(await check({ ...ROWS, isViewed: false }, { views: false })).toMatchObject(VALID);
  });

  it('reads nothing for a head, or for a count that is not suspect', async () => {
    const { check, checkSuspect, held } = start();
    expect(await checkSuspect({ ...ROWS, selection: undefined })).toEqual(VALID);
    expect(await check(COUNT)).toEqual(VALID);
    expect(await checkSuspect({ ...COUNT, isViewed: false })).toEqual(VALID);
    expect(held).toEqual([]);
  });

  it('waits for the index and the rate, and tells the digest of what the view shows', async () => {
    const { check, state, compared } = start();
    state.isIndexed = false;
    state.rateFreeAtMs = 60_000;
    expect(await check(ROWS, { lists: true })).toEqual(compared);
    expect(state).toMatchObject({ isIndexed: true, nowMs: 60_000 });
  });

  it("counts against the user's memory while it runs, and fails if that is full", async () => {
    const { check, state, account, held } = start();
    state.bytesMax = 100;
    await check(ROWS);
    expect([held, account.heldBytes]).toEqual([[0, 100, 100], 0]);
    state.bytesMax = 99;
    await expect(check(ROWS)).rejects.toThrow('full');
    expect(account.heldBytes).toBe(0);
  });
});

describe('the check of a suspect copy', () => {
  it.each([
    [true, CHANGED],
    [false, DELETED],
  ])('does not wait for an index, nor long for the rate: `lists` is %s', async (lists, late) => {
    const { checkSuspect, state, compared } = start();
    state.rateFreeAtMs = state.nowMs + HOLD_MS_MAX;
    expect(await checkSuspect(ROWS, { lists })).toEqual(compared);
    state.rateFreeAtMs = state.nowMs + HOLD_MS_MAX + 1;
    expect(await checkSuspect(ROWS, { lists })).toEqual(late);
    state.rateFreeAtMs = 0;
    state.isIndexed = false;
    expect(await checkSuspect(ROWS, { lists })).toEqual(late);
    expect(await checkSuspect(COUNT, { lists })).toEqual(late);
  });

  it('deletes the copy if it fails', async () => {
    const { checkSuspect, state } = start();
    state.bytesMax = 0;
    expect(await checkSuspect(ROWS, { lists: true })).toEqual(DELETED);
  });
});
