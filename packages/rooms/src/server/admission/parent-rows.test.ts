import { topic } from '@odradek/client';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import type { ParentLink } from '../../app/child-of.ts';
import { ABOVE, partOf } from '../../queries/index-key.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { recordKeyOf } from '../../records/keys.ts';
import { LogRecord } from '../log/log-record.ts';
import {
  parentFinder,
  parentKeyOf,
  pinParent,
  rangesOfChildren,
  selectionOfChildren,
} from './parent-rows.ts';

const linkTo = (name: string): ParentLink => ({ parent: { name }, field: 'issue' }) as never;

const rowOf = (key: string, offset = 0): LogRecord =>
  new LogRecord({
    offset,
    timestampMs: 1,
    key: recordKeyOf('firm', key),
    value: new Uint8Array(1),
    headers: [],
  });

const rangeOf = (value: string | number) => [partOf(value), partOf(value) + ABOVE];

it("takes a text or a number for a parent's key", () => {
  expect(parentKeyOf(linkTo('work'), { issue: 'a' })).toBe('a');
  expect(parentKeyOf(linkTo('work/issues'), { issue: 0 })).toBe(storedKeyOf('issues', '0'));
});

it('finds no parent for any other value, or for a key that leads into a table', () => {
  const keys = [undefined, null, '', NaN, true, ['a'], storedKeyOf('pay', 'a')];
  for (const value of [null, undefined, ...keys.map((issue) => ({ issue }))])
    expect(parentKeyOf(linkTo('work'), value)).toBeUndefined();
});

it('looks for children under the number, too, if the key is the text of one', () => {
  expect(rangesOfChildren(storedKeyOf('issues', '7'))).toEqual([rangeOf(7), rangeOf('7')]);
  expect(rangesOfChildren('07')).toEqual([rangeOf('07')]);
  expect(rangesOfChildren('NaN')).toEqual([rangeOf('NaN')]);
});

it("selects all children in the index that begins with the parent's key", () => {
  const { value } = topic('work', { keep: 'latest', value: z.object({ issue: z.string() }) });
  const indexes = { byDay: ['day', 'issue'], byIssue: ['issue'] };
  const described = { name: 'work/comments', value, indexes } as never;
  expect(selectionOfChildren({ described, link: linkTo('work') }, 'a')).toEqual({
    table: 'comments',
    fields: ['issue'],
    indexing: 'stored',
    ranges: [rangeOf('a')],
    isDescending: false,
    limit: Infinity,
  });
});

function start() {
  const stored = new Map([['a', rowOf('a')]]);
  const store = { rows: { get: (_: string, key: string) => stored.get(key)?.toRow() } };
  const partition = {
    peek: (read: (it: typeof store) => unknown) => read(store),
    ask: vi.fn<() => Promise<never>>(() => Promise.reject(new Error('damaged'))),
  };
  const find = parentFinder(partition as never, 'firm', linkTo('work'));
  return { stored, partition, find };
}

it('shares a parent among siblings, until it changes or the present code has ended', async () => {
  const { stored, find } = start();
  const parentNow = () => find(rowOf('child'), { issue: 'a' });
  const first = parentNow();
  expect(parentNow()).toBe(first);
  stored.set('a', rowOf('a', 5));
  const second = parentNow();
  expect(second).toMatchObject({ room: 'firm', key: 'a', offset: 5 });
  await Promise.resolve();
  expect(parentNow()).not.toBe(second);
  expect(find(rowOf('child'), { issue: 'b' })).toBeUndefined();
});

it('takes a pinned parent, or its absence, whatever the store has', () => {
  const { find } = start();
  for (const parent of [rowOf('a', 9), undefined]) {
    const child = rowOf('child');
    pinParent(child, parent);
    expect(find(child, { issue: 'a' })).toBe(parent);
  }
});

it('throws and reports the damage if it needs a store that cannot be read', () => {
  const { partition, find } = start();
  partition.peek = () => undefined;
  expect(find(rowOf('child'), {})).toBeUndefined();
  expect(() => find(rowOf('child'), { issue: 'a' })).toThrow('cannot be read');
  expect(partition.ask).toHaveBeenCalledOnce();
});
