import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { childOf } from '../../app/child-of.ts';
import { defineApp } from '../../app/define-app.ts';
import { RoomError } from '../../client/errors.ts';
import { table } from '../../queries/table.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { ReadRows } from '../admission/mutations/read-rows.ts';
import { MemoryLogs } from '../memory-logs.testing.ts';
import { AdoptionGuard } from './adoption-guard.ts';
import type { OutsideChange } from './api.ts';

const issues = topic('issues', { keep: 'latest' });
const comments = table(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const likes = table(issues, 'likes', {});
const app = defineApp({
  topics: { issues, comments, likes },
  authenticate: () => undefined,
  rooms: {
    a: { read: () => true, view: { comments: childOf(issues, 'issue') } },
    plain: { read: () => true },
  },
} as never);

type Fields = Partial<OutsideChange>;

const CHILD_KEY = storedKeyOf('comments', 'c');
const PARENT: Fields = { key: 'i', value: utf8Encode('{}') };
const OF_BOB: Fields = { ...PARENT, author: 'bob' };
const SYNCED: Fields = { ...PARENT, isOfTable: true };
const CHILD: Fields = { key: CHILD_KEY, value: utf8Encode('{"issue":"i"}') };
const CALL: Fields = { author: 'bob', call: { writer: 'w', sequence: 0, result: undefined } };
const OUTSIDE = { topic: issues, runOutside() {} };

/** Each list is a transaction. */
const changesOf = (transactions: readonly (readonly Fields[])[]): OutsideChange[] =>
  transactions
    .flatMap((all, at) => all.map((fields) => ({ transaction: String(at), ...fields })))
    .map((fields, position) => ({
      ...{ position, key: null, value: null, version: 1, author: null },
      ...{ isOfTable: false, hasMore: false, ...fields },
    }));

/** `storedChild` is the child of the issue `i` that the store has, if any. */
async function start(storedChild?: object, mutations?: readonly object[]) {
  const logs = await MemoryLogs.open(app);
  const services = logs.services({ app: { ...app, mutations } });
  const select = vi
    .spyOn(ReadRows.prototype, 'select')
    .mockImplementation(async (_, skipped) =>
      storedChild && !skipped.has(CHILD_KEY)
        ? new Map([[CHILD_KEY, storedChild as never]])
        : new Map(),
    );
  onTestFinished(() => select.mockRestore());
  const guardOf = (changes: readonly OutsideChange[], room = 'a') =>
    AdoptionGuard.of({ services, room, topic: 'issues' }, changes);
  /** Resolves with the positions of the changes that are refused. */
  async function refused(...transactions: (readonly Fields[])[]): Promise<number[]> {
    const changes = changesOf(transactions);
    return Array.from(await guardOf(changes)!.refusedAmong(changes), ({ position }) => position);
  }
  return { logs, select, guardOf, refused, warned: logs.fakes.warned };
}

describe('a change is checked', () => {
  const CUT = { ...PARENT, hasMore: true };

  it.each([
    { isChecked: true, changes: [[OF_BOB]] },
    { isChecked: true, changes: [[PARENT, CALL]] },
    { isChecked: true, changes: [[SYNCED, CALL]] },
    { isChecked: true, changes: [[{ ...CUT, author: 'bob' }]] },
    { isChecked: false, changes: [[CUT]] },
    { isChecked: false, changes: [[PARENT]] },
    { isChecked: false, changes: [[PARENT], [CALL]] },
    { isChecked: false, changes: [[PARENT, { ...CALL, author: null }]] },
    { isChecked: false, changes: [[SYNCED, { ...CALL, author: null }]] },
    { isChecked: false, changes: [[{ ...SYNCED, author: 'bob' }]] },
    { isChecked: false, changes: [[{ ...OF_BOB, value: null }]] },
    { isChecked: false, changes: [[{ ...OF_BOB, key: null }]] },
    { isChecked: false, changes: [[CHILD, CALL]] },
    { isChecked: false, changes: [[OF_BOB]], room: 'plain' },
    { isChecked: false, changes: [[OF_BOB]], room: 'unmatched' },
  ])("if it writes a parent in a user's name: %#", async ({ isChecked, changes, room }) => {
    const { guardOf } = await start(undefined, [OUTSIDE]);
    expect(guardOf(changesOf(changes), room) !== undefined).toBe(isChecked);
  });
});

describe('a parent', () => {
  const DELETION = { ...PARENT, value: null };

  it.each([
    { changes: [[OF_BOB]], expected: [0] },
    { changes: [[OF_BOB], [OF_BOB]], expected: [0, 1] },
    { changes: [[OF_BOB, CHILD]], expected: [] },
    { changes: [[PARENT], [OF_BOB]], expected: [] },
    { changes: [[{ ...PARENT, isVoid: true }], [OF_BOB]], expected: [1] },
    { changes: [[{ ...CHILD, value: null }], [OF_BOB]], expected: [] },
    { changes: [[{ ...CHILD, value: utf8Encode('{"issue":"j"}') }], [OF_BOB]], expected: [] },
    { changes: [[OF_BOB]], isStored: true, expected: [] },
    { changes: [[DELETION], [OF_BOB]], isStored: true, expected: [1] },
  ])('is refused if it is new, and a stored child stays: %#', async (given) => {
    const { logs, refused, warned, select } = await start({});
    if (given.isStored) logs.partition('issues').put({ key: 'i' });
    expect(await refused(...given.changes)).toEqual(given.expected);
    const warning = { topic: 'issues/comments', room: 'a', key: 'i' };
    expect(warned).toMatchObject(given.expected.map(() => warning));
    for (const [selection] of select.mock.calls) expect(selection.limit).toBe(1);
  });

  it.each([
    { changes: [[CHILD], [OF_BOB], [OF_BOB]], expected: [1, 2] },
    { changes: [[CHILD], [CHILD, OF_BOB]], expected: [] },
    { changes: [[{ ...CHILD, key: storedKeyOf('likes', 'c') }], [OF_BOB]], expected: [] },
  ])('is refused for a child that the store does not have yet: %#', async (given) => {
    const { refused } = await start();
    expect(await refused(...given.changes)).toEqual(given.expected);
  });

  it.each([
    { child: {}, warnings: 1 },
    { child: { group: { hasMore: true } }, warnings: 1 },
    { child: { group: { table: 'tag' } }, warnings: 0 },
  ])('of a synced table is written, with a warning unless $child is synced', async (given) => {
    const { refused, warned } = await start(given.child);
    expect(await refused([SYNCED, CALL])).toEqual([]);
    expect(warned.filter(({ message }) => message.includes('never use'))).toHaveLength(
      given.warnings,
    );
    expect(await refused([OF_BOB])).toEqual([0]);
  });

  it('waits for an index unless it is synced, and is refused if the index cannot work', async () => {
    const { refused, select, warned } = await start();
    select.mockRejectedValue(new Error('an index is being built'));
    await expect(refused([OF_BOB])).rejects.toThrow('being built');
    expect(await refused([SYNCED, CALL])).toEqual([]);
    select.mockRejectedValue(new RoomError({ errorName: 'RecordTooLarge', reason: 'too many' }));
    expect([await refused([SYNCED, CALL]), warned.length]).toEqual([[], 0]);
    expect(await refused([OF_BOB])).toEqual([0]);
  });
});

it('depends on the changes of others that any of its reads covers, except to its own keys', async () => {
  const { guardOf } = await start();
  const includes = vi.spyOn(ReadRows.prototype, 'includes').mockReturnValue(true);
  onTestFinished(() => includes.mockRestore());
  const changes = changesOf([[OF_BOB, { ...OF_BOB, key: 'j' }]]);
  const guard = guardOf(changes)!;
  const dependsOn = (key: string): boolean => guard.dependsOn(key, {} as never);
  expect(dependsOn(CHILD_KEY)).toBe(false);
  await guard.refusedAmong(changes);
  includes.mockReturnValueOnce(false);
  expect([dependsOn(CHILD_KEY), dependsOn('i')]).toEqual([true, false]);
  includes.mockReturnValue(false);
  expect(dependsOn(CHILD_KEY)).toBe(false);
});
