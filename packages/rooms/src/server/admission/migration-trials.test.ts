import { topic } from '@odradek/client';
import { withVersion, type Migration } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it } from 'vitest';
import { mayBeMoved, namesAt, trailOf, versionsWithFunctions } from './migrated-names.ts';
import { MigrationTrial } from './migration-trials.ts';

/** The migrations lead to the versions 2, 3 and so on. */
const topicWith = (...migrations: Migration[]) =>
  topic('work', {
    keep: 'latest',
    version: migrations.length + 1,
    migrate: Object.fromEntries(migrations.map((it, at) => [at + 2, it])),
  });

const rowOf = (value: unknown, version = 1) => ({
  value: utf8Encode(JSON.stringify(value)),
  headers: withVersion([], version),
});

const trialOf = (migration: Migration, value: unknown, version = 1): MigrationTrial =>
  new MigrationTrial(topicWith(migration), rowOf(value, version), 2);

function fail(): never {
  throw new RangeError('no such value');
}

describe('the trial of a migration', () => {
  it('gives the functions an old row after its renames, and a later row without the added fields', () => {
    const migration: Migration = { rename: { a: 'b' }, add: { c: () => 3 } };
    expect(trialOf(migration, { a: 1, c: 2 }).row).toEqual({ b: 1, c: 2 });
    expect(trialOf(migration, { a: 1, c: 2 }, 2).row).toEqual({ a: 1 });
    expect(trialOf(migration, [1], 2).row).toEqual({});
  });

  it('gives a later migration the result of the earlier ones', () => {
    const work = topicWith({ rename: { a: 'b' } }, ({ b }) => ({ c: b }));
    expect(new MigrationTrial(work, rowOf({ a: 1 }), 3).row).toEqual({ b: 1 });
  });

  it('lists the fields that are added, changed or removed', () => {
    const trial = trialOf(({ a, b }) => ({ a, b: b + 1, d: 1 }), { a: 1, b: 1, c: 1 });
    expect(trial.changedFields()).toEqual(['b', 'c', 'd']);
  });

  it('finds a change that a function makes within its argument', () => {
    const migration: Migration = (row) => {
      row.items[0].n = row.secret;
      return row;
    };
    const trial = trialOf(migration, { items: [{ n: 1 }], secret: 2 });
    expect(trial.dependentFields(['secret'])).toContain('items');
    expect(trial.row).toEqual({ items: [{ n: 1 }], secret: 2 });
  });

  // oxlint-disable-next-line typescript/no-explicit-any -- a migration gets unchecked values
  it.each<[string, unknown, (secret: any) => unknown]>([
    ['a small number', 5, (it) => it.toFixed() > 1000],
    ['a large number', 5000, (it) => it.toFixed() > 0],
    ['a text', 'a', (it) => it.length > 0],
    ['true', true, (it) => it.valueOf() === true],
    ['false', false, (it) => it.valueOf() === false],
    ['the length of a list', [1, 2], (it) => it.length],
    ['the item of a list', ['a'], (it) => it[0].length > 0],
    ['a part of an object', { pin: 5 }, (it) => it.pin.toFixed() > 0],
    ['a missing text', undefined, (it) => typeof it === 'string'],
    ['a missing list', undefined, (it) => Array.isArray(it)],
    ['the only value that it accepts', 41, (it) => it === 41 || fail()],
  ])('finds a field that depends on %s', (_, secret, compute) => {
    const dependent = trialOf((row) => ({ ...row, out: compute(row.secret) }), { id: 1, secret });
    expect(new Set(dependent.dependentFields(['secret']))).toEqual(new Set(['out']));
    expect(dependent.dependentFields([])).toEqual([]);
  });

  // oxlint-disable-next-line typescript/no-explicit-any -- a migration gets unchecked values
  it.each<[unknown, (secret: any) => unknown]>([
    [5, (it) => it.toFixed()],
    ['a', (it) => it.trim()],
    [true, (it) => (typeof it === 'boolean' ? !it : fail())],
    [[{ pin: 'a' }], (it) => it.map(({ pin }: { pin: string }) => pin.trim())],
    [5, (it) => (Array.isArray(it) ? [] : it)],
  ])('finds nothing if a function converts %j in its place', (secret, convert) => {
    const migration: Migration = (row) => ({ secret: convert(row.secret), n: 0 });
    expect(trialOf(migration, { secret }).dependentFields(['secret'])).toEqual([]);
  });

  it('compares the made-up values with each other if the function refuses a later row', () => {
    const copying: Migration = (row) => ({ cost: row.price.toFixed() });
    expect(trialOf(copying, { cost: '1' }, 2).dependentFields(['price'])).toContain('cost');
    expect(trialOf(fail, { cost: '1' }, 2).dependentFields(['price'])).toEqual([]);
  });

  it('finds the field of a later row to which a function has moved a value', () => {
    const moving: Migration = ({ price, id }) => ({ id: id ?? 1, cost: price });
    expect(trialOf(moving, { id: 1, cost: 41 }, 2).destinationsOf('price')).toEqual(['cost']);
    expect(trialOf(moving, { cost: 41, price: 2 }, 2).destinationsOf('price')).toEqual([]);
  });
});

describe('the trail of a name', () => {
  const RENAME: Migration = { rename: { a: 'b' } };
  const REUSE: Migration = { rename: { c: 'a' } };

  it.each<[Migration[], string[], boolean, boolean]>([
    [[{ rename: { c: 'd' } }], [], false, false],
    [[RENAME], ['b'], true, false],
    [[RENAME, { rename: { c: 'd' } }], ['b'], true, false],
    [[RENAME, { rename: { b: 'c' } }], ['c'], true, false],
    [[RENAME, { remove: ['b'] }], [], true, false],
    [[RENAME, REUSE], ['b'], true, true],
    [[{ remove: ['a'] }, REUSE], [], true, true],
    [[REUSE], [], false, false],
    [[REUSE, { remove: ['a'] }], [], true, false],
  ])('follows it through %j', (migrations, successors, isMigrated, isReused) => {
    const trail = trailOf(topicWith(...migrations), 'a');
    expect(trail).toMatchObject({ successors, isMigrated, isReused, hasFunction: false });
  });

  it('knows the migrations whose functions get whole rows, and the names in each', () => {
    const work = topicWith({ add: { n: 0 } }, (row) => row, {
      rename: { a: 'b' },
      add: { m: 0, k: () => 0 },
    });
    const trail = trailOf(work, 'a');
    expect(versionsWithFunctions(work)).toEqual([3, 4]);
    expect(trail.hasFunction).toBe(true);
    expect([namesAt(trail, 3), namesAt(trail, 4)]).toEqual([['a'], ['b']]);
  });

  it.each<[string, Migration, boolean]>([
    ['has no function', { remove: ['a'] }, false],
    ['adds a field and keeps it', { add: { n: (row) => row.a } }, false],
    ['removes it unread', { add: { n: (row) => row.id, m: 0 }, remove: ['a'] }, false],
    ['reads it and removes it', { add: { m: 0, n: (row) => row.a }, remove: ['a'] }, true],
    ['drops it unread', ({ id }) => ({ id }), false],
    ['converts it as a text', ({ a }) => ({ a: a.trim() }), false],
    ['converts it as a list', ({ a }) => ({ a: a.map(String) }), false],
    ['clears it', (row) => Object.assign(row, { b: row.a, a: undefined }), true],
    ['moves it', ({ a }) => ({ b: a }), true],
    ['makes a list of it', ({ a }) => [a], true],
    ['always fails', fail, true],
  ])('tells whether it may be moved by a migration that %s', (_, migration, expected) => {
    const work = topicWith(migration);
    expect(mayBeMoved(work, rowOf({ id: 1 }, 2), trailOf(work, 'a'))).toBe(expected);
  });

  it("tries the row's own value, and each migration", () => {
    const keeping: Migration = ({ a }) => ({ a: a === 41 ? a : fail() });
    const moved = (work = topicWith(keeping)): boolean =>
      mayBeMoved(work, rowOf({ a: 41 }), trailOf(work, 'a'));
    expect(moved()).toBe(false);
    expect(moved(topicWith(keeping, ({ a }) => ({ b: a })))).toBe(true);
  });
});
