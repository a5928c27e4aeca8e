import { ManualClock } from '@odradek/ports/testing';
import { describe, expect, it, vi } from 'vitest';
import { wholeTable } from '../../../queries/selection.ts';
import { storedKeyOf } from '../../../queries/tables.ts';
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../../records/digest.ts';
import { VIEW_HEADER, recordKeyOf } from '../../../records/keys.ts';
import { SCAN_BYTES } from '../../../store/engine/port.ts';
import type { Between } from '../../../store/table/keys.ts';
import { LISTED_ROWS_MAX } from '../../../wire/messages.ts';
import type { View } from '../../admission/views.ts';
import { LogRecord, textHeader } from '../../log/log-record.ts';
import { Changes } from '../../waiting.ts';
import { CopyAudit, type AuditResult } from './copy-audit.ts';
import { HiddenNotice } from './hidden-notice.ts';

const VALUE = new Uint8Array(1);

const rowAt = (offset: number, value = VALUE, key = 'a'): LogRecord =>
  new LogRecord({ offset, timestampMs: 1, key: recordKeyOf('firm', key), value, headers: [] });

const rowsUpTo = (count: number, value = VALUE): LogRecord[] =>
  Array.from({ length: count }, (_, offset) => rowAt(offset, value));

/** A row of which a view shows some fields. `form` stands for the choice of these. */
const cut = (row: LogRecord, form: string): LogRecord =>
  row.with({ headers: [textHeader(VIEW_HEADER, form)] });

const hiding =
  (offset: number): View =>
  (row) =>
    row.offset === offset ? undefined : row;

/** The answer to `list` of a page that has these rows. */
const listOf = (rows: readonly LogRecord[]): number[] =>
  rows.flatMap((row) => [row.offset, toggleRow(EMPTY_DIGEST, row.offset, digestTimeOf(row))]);

/** All ports of these tests answer in microtasks, so nothing more happens after so many. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 200; turn++) await Promise.resolve();
}

/** The store has the `current` rows. The log also has the `replaced` ones. */
function start(current: readonly LogRecord[], replaced: readonly LogRecord[] = []) {
  const stored = new Map(current.map((row) => [row.offset, row]));
  const log = new Map([...current, ...replaced].map((row) => [row.offset, row]));
  const logEnd = Math.max(-1, ...log.keys()) + 1;
  /** For each step, how many rows it has looked up. */
  const steps: number[] = [];
  /** For each read of the log, how many offsets it has asked for. */
  const reads: number[] = [];
  const store = {
    step(run: () => boolean): boolean {
      if (steps.push(0) > 50) throw new RangeError('the audit does not end');
      return run();
    },
    rows: {
      between(_: string, { after, before }: Between, { count }: { count: number }) {
        steps[steps.length - 1]!++;
        const rows = [];
        for (let offset = after + 1; offset < before && rows.length < count; offset++)
          if (stored.has(offset)) rows.push({ record: stored.get(offset), notes: [null, -1] });
        return { rows };
      },
    },
  };
  const partition = {
    client: { topic: 'work' },
    logStart: 0,
    nextOffset: logEnd,
    recordsPerRead: Infinity,
    sync: vi.fn<() => Promise<void>>(async () => void (partition.nextOffset = logEnd)),
    ask: async (read: (it: typeof store) => unknown) => read(store),
    async read(_: string, offsets: number[]) {
      reads.push(offsets.length);
      const taken = offsets.slice(0, partition.recordsPerRead);
      return { records: taken.flatMap((offset) => log.get(offset) ?? []), count: taken.length };
    },
  };
  const clock = new ManualClock();
  const warn = vi.fn<(message: string, details: object) => void>();
  /** The offsets from which the page was asked to list its rows. */
  const asked: number[] = [];
  /** For each turn that the audit has taken among the user's reads, whether it was one for the store. */
  const turns: boolean[] = [];
  const page = {
    changes: new Changes(clock),
    services: { clock, warnings: { warn } },
    output: {
      send: ({ type, from }: { type: string; from: number }) => type === 'list' && asked.push(from),
    },
    account: {
      readsOf: (isOfStore: boolean) => ({
        run: (_: unknown, read: () => unknown) => (turns.push(isOfStore), read()),
      }),
    },
  };
  const notice = new HiddenNotice(page as never);
  const user = { view: ((row) => row) as View };

  /** Makes the audit of one query of the page. A count has the limit 0. */
  function auditOf(limit = Infinity, table = '', keepsRest = false) {
    const hidden: number[] = [];
    const results: AuditResult[] = [];
    const audit = new CopyAudit(
      { id: 1, membership: { page, room: 'firm' }, partition } as never,
      { ...wholeTable(table), limit },
      notice,
      {
        keepsRest,
        presentView: async () => user.view,
        onHidden: (offsets) => hidden.push(...offsets),
        onAudited: (result) => results.push(result),
      },
    );
    async function answer(listed: readonly number[] | undefined): Promise<void> {
      audit.takeList(listed);
      await settle();
    }
    return { audit, results, hidden, answer };
  }

  async function resultFor(listed: readonly number[] | undefined): Promise<string> {
    const { audit, results, answer } = auditOf();
    audit.start();
    await answer(listed);
    return results.join();
  }
  return { auditOf, resultFor, user, partition, page, stored, steps, reads, turns, asked, warn };
}

describe.each([
  ['current', (rows: LogRecord[]) => start(rows)],
  ['replaced', (rows: LogRecord[]) => start([], rows)],
])('the audit of %s rows', (_, startWith) => {
  it.each([
    [0, 'lost'],
    [1, 'intact'],
    [2, 'lost'],
  ])('judges only those that the page lists, with row %i hidden', async (hidden, expected) => {
    const { resultFor, user } = startWith(rowsUpTo(3));
    user.view = hiding(hidden);
    expect(await resultFor(listOf([rowAt(0), rowAt(2)]))).toBe(expected);
  });

  it('finds that the page has other fields than the view shows, unless that shows all', async () => {
    const row = rowAt(0);
    const { resultFor, user } = startWith([row]);
    expect(await resultFor(listOf([cut(row, 'a')]))).toBe('intact');
    user.view = (it) => cut(it, 'a');
    expect(await resultFor(listOf([cut(row, 'a')]))).toBe('intact');
    expect(await resultFor(listOf([cut(row, 'b')]))).toBe('lost');
    expect(await resultFor(listOf([row]))).toBe('lost');
  });

  it('takes a row of another table, or one that does not exist, for a hidden one', async () => {
    const { resultFor, warn } = startWith([rowAt(0, VALUE, storedKeyOf('pay', 'a')), rowAt(2)]);
    for (const offset of [0, 1, 3]) expect(await resultFor(listOf([rowAt(offset)]))).toBe('lost');
    expect(warn).not.toHaveBeenCalled();
  });

  it('works in steps of 256 rows, and finds a hidden one in the last', async () => {
    const rows = rowsUpTo(257);
    const { resultFor, user, steps } = startWith(rows);
    user.view = hiding(256);
    expect(await resultFor(listOf(rows))).toBe('lost');
    expect(steps.slice(0, 2)).toEqual([256, 1]);
  });
});

describe('the audit of rows', () => {
  it('ends a step early if the rows are large', async () => {
    const rows = rowsUpTo(3, new Uint8Array(SCAN_BYTES / 2 - rowAt(0).sizeBytes + VALUE.length));
    const { resultFor, steps, reads } = start(rows);
    expect(await resultFor(listOf(rows))).toBe('intact');
    expect(steps).toEqual([2, 1]);
    expect(reads).toEqual([]);
  });

  it('asks for more rows after a full list', async () => {
    const rows = rowsUpTo(LISTED_ROWS_MAX + 1);
    const { auditOf, user, asked } = start(rows);
    const { audit, results, answer } = auditOf();
    user.view = hiding(LISTED_ROWS_MAX);
    audit.start();
    await answer(listOf(rows.slice(0, -1)));
    expect(asked).toEqual([0, LISTED_ROWS_MAX]);
    await answer(listOf(rows.slice(-1)));
    expect(results).toEqual(['lost']);
  });

  it('names each hidden row if the page keeps the rest, and lists no more while the page is blocked', async () => {
    const rows = rowsUpTo(LISTED_ROWS_MAX + 1);
    const { auditOf, user, page, asked, partition } = start(rows.slice(3), rows.slice(1, 3));
    const { audit, results, hidden, answer } = auditOf(Infinity, '', true);
    partition.logStart = 1;
    user.view = (row) => ([2, 7, LISTED_ROWS_MAX].includes(row.offset) ? undefined : row);
    audit.start();
    Object.assign(page.output, { isBlocked: true });
    await answer(listOf(rows.slice(0, -1)));
    expect([hidden, asked]).toEqual([[7, 0, 2], [0]]);
    Object.assign(page.output, { isBlocked: false });
    page.changes.notify();
    await settle();
    await answer(listOf(rows.slice(-1)));
    expect([hidden, results]).toEqual([[7, 0, 2, LISTED_ROWS_MAX], ['intact']]);
  });

  it.each<[number[] | undefined, AuditResult]>([
    [undefined, 'unknown'],
    [[0, 0, 1], 'unknown'],
    [[1, 0, 0, 0], 'unknown'],
    [[0, 0, 2, 0, 1, 0], 'unknown'],
    [[-1, 0], 'unknown'],
    [[], 'intact'],
    [[1, 0, 1, 0], 'intact'],
  ])('takes the list %j as %s', async (listed, expected) => {
    const { resultFor, warn } = start(rowsUpTo(3));
    expect(await resultFor(listed)).toBe(expected);
    expect(warn).not.toHaveBeenCalled();
  });

  it('reads replaced rows from the log in parts, and goes on where a read has ended', async () => {
    const rows = rowsUpTo(300);
    const { resultFor, partition, reads, turns } = start([], rows);
    partition.recordsPerRead = 200;
    expect(await resultFor(listOf(rows))).toBe('intact');
    expect(reads).toEqual([256, 100]);
    expect(turns).toEqual([true, true, false, true, false, true]);
    expect(partition.sync).not.toHaveBeenCalled();
  });

  it('counts a row as lost that has left the log, and does not read for it', async () => {
    const rows = rowsUpTo(3);
    const { resultFor, partition, reads } = start([], rows);
    partition.logStart = 1;
    expect(await resultFor(listOf(rows))).toBe('lost');
    expect(await resultFor(listOf([rowAt(2), rowAt(3)]))).toBe('lost');
    expect(reads).toEqual([]);
    expect(await resultFor(listOf(rows.slice(1)))).toBe('intact');
  });

  it('does not take a mark of the servers for a row', async () => {
    const mark = Object.assign(rowAt(0), { mark: 'erased' });
    expect(await start([], [mark]).resultFor(listOf([mark]))).toBe('lost');
  });

  it('catches up with a page that comes from a server that was ahead', async () => {
    const rows = rowsUpTo(3);
    const { resultFor, partition } = start([], rows);
    partition.nextOffset = 2;
    expect(await resultFor(listOf(rows))).toBe('intact');
    expect(await start([]).resultFor([])).toBe('intact');
  });

  it('begins again if the view is doubted meanwhile', async () => {
    const { auditOf, user, asked } = start([rowAt(0)]);
    const { audit, results, answer } = auditOf();
    audit.doubt();
    audit.start();
    audit.doubt();
    await answer(listOf([rowAt(0)]));
    expect([asked, results]).toEqual([[0, 0], []]);
    user.view = hiding(0);
    audit.doubt();
    await answer(listOf([rowAt(0)]));
    expect(results).toEqual(['lost']);
  });

  it('runs once at a time, and can run again when it has ended', async () => {
    const { auditOf, asked } = start([]);
    const { audit, results, answer } = auditOf();
    for (const _ of [1, 2]) {
      audit.start();
      audit.start();
      await answer([]);
    }
    expect(asked).toEqual([0, 0]);
    expect(results).toEqual(['intact', 'intact']);
  });

  it('takes only the answer to its last question', async () => {
    const { auditOf, warn } = start([]);
    const { audit, results, answer } = auditOf();
    await answer([]);
    audit.start();
    audit.stop();
    audit.start();
    await answer([]);
    expect(results).toEqual([]);
    await answer(listOf([rowAt(0)]));
    expect(results).toEqual(['lost']);
    expect(warn).not.toHaveBeenCalled();
  });

  it.each([0, 1])('reports nothing and reads no more after a stop at row %i', async (offset) => {
    const rows = rowsUpTo(2, new Uint8Array(SCAN_BYTES));
    const { auditOf, user, steps } = start(rows);
    const { audit, results, answer } = auditOf();
    user.view = (row) => {
      if (row.offset === offset) audit.stop();
      return row;
    };
    audit.start();
    await answer(listOf(rows));
    expect(results).toEqual([]);
    expect(steps).toHaveLength(offset + 1);
  });

  it('warns if the store fails, and lets the page load its rows again', async () => {
    const { resultFor, partition, warn } = start([rowAt(0)]);
    const error = new Error('the disk has failed');
    partition.ask = () => Promise.reject(error);
    expect(await resultFor(listOf([rowAt(0)]))).toBe('unknown');
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('cannot be checked'), {
      topic: 'work',
      room: 'firm',
      error,
    });
  });

  it('ends without a warning when the connection closes', async () => {
    const { auditOf, page, warn } = start([]);
    const { audit, results } = auditOf();
    audit.start();
    page.changes.close();
    await settle();
    expect(results).toEqual([]);
    expect(warn).not.toHaveBeenCalled();
  });
});

describe('the audit of a count', () => {
  /** The count was made of 40 rows, of which the last was hidden. */
  function startCount() {
    const rows = rowsUpTo(40);
    const world = start(rows);
    const { audit, results } = world.auditOf(0);
    expect(rows.map(audit.sampling(hiding(39)))).toEqual([...rows.slice(0, -1), undefined]);
    async function recheck(view: View): Promise<void> {
      world.user.view = view;
      audit.doubt();
      audit.start();
      await settle();
    }
    return { ...world, audit, results, recheck };
  }

  it.each([
    [6, []],
    [7, ['lost']],
    [38, ['lost']],
    [39, []],
  ])('checks the last 32 counted rows, with row %i hidden', async (hidden, expected) => {
    const { recheck, results, asked } = startCount();
    await recheck(hiding(hidden));
    expect([results, asked]).toEqual([expected, []]);
  });

  it('does not take a deleted row for a hidden one', async () => {
    const { recheck, results, stored } = startCount();
    stored.delete(20);
    await recheck(hiding(20));
    expect(results).toEqual([]);
  });

  it('checks the same rows after a further recheck', async () => {
    const { recheck, results } = startCount();
    await recheck(hiding(0));
    await recheck(hiding(20));
    expect(results).toEqual(['lost']);
  });

  it('forgets those rows when the page has a new count', async () => {
    const { recheck, results, audit } = startCount();
    await recheck(hiding(0));
    audit.stop();
    await recheck(hiding(20));
    expect(results).toEqual([]);
  });

  it('is lost when another query of the page has lost a row of the same table', async () => {
    const { auditOf, resultFor } = start([rowAt(0)]);
    const counts = [auditOf(0), auditOf(0, 'pay')];
    for (const { audit } of counts) audit.start();
    await resultFor(listOf([rowAt(0)]));
    expect(counts.map(({ results }) => results)).toEqual([[], []]);
    await resultFor(listOf([rowAt(1)]));
    expect(counts.map(({ results }) => results)).toEqual([['lost'], []]);
  });
});
