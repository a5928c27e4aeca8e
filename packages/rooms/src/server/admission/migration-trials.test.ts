import { topic } from '@odradek/client';
import type { Migration } from '@odradek/client/versions';
import { describe, expect, it } from 'vitest';
import { namesAt, trailOf, versionsWithFunctions } from './migrated-names.ts';
import { MigrationTrial } from './migration-trials.ts';

/** The migrations lead to the versions 2, 3 and so on. */
const topicWith = (...migrations: Migration[]) =>
  topic('work', {
    keep: 'latest',
    version: migrations.length + 1,
    migrate: Object.fromEntries(migrations.map((it, at) => [at + 2, it])),
  });

const trialOf = (migration: Migration, row: Record<string, unknown> = {}): MigrationTrial =>
  new MigrationTrial(topicWith(migration), 2, row);

const dependentOf = (migration: Migration): string[] | undefined =>
  trialOf(migration)
    .outcomeWith(['secret'])
    ?.dependent.filter((name) => name !== 'secret');

function fail(): never {
  throw new RangeError('no such value');
}

describe('the trial of a migration', () => {
  it('finds a change that a function makes within its argument', () => {
    const migration: Migration = (row) => {
      row.items[0].n = row.secret;
      return row;
    };
    const row = { items: [{ n: 1 }] };
    expect(trialOf(migration, row).outcomeWith(['secret'])!.dependent).toContain('items');
    expect(row).toEqual({ items: [{ n: 1 }] });
  });

  // oxlint-disable-next-line typescript/no-explicit-any -- a migration gets unchecked values
  it.each<[string, (secret: any) => unknown]>([
    ['a small number', (it) => it.toFixed() > 1000],
    ['a large number', (it) => it.toFixed() > 0],
    ['a text', (it) => it.length > 0],
    ['true', (it) => it.valueOf() === true],
    ['false', (it) => it.valueOf() === false],
    ['the length of a list', (it) => it.length],
    ['the item of a list', (it) => it[0].length > 0],
    ['a part of an object', (it) => it.pin.toFixed() > 0],
    ['whether it is a text', (it) => typeof it === 'string'],
    ['whether it is a list', (it) => Array.isArray(it)],
  ])('finds a field that depends on %s', (_, compute) => {
    expect(dependentOf((row) => ({ ...row, out: compute(row.secret) }))).toEqual(['out']);
  });

  it('tries the texts and numbers in the source of the functions', () => {
    expect(dependentOf((row) => ({ out: row.secret === 'director' }))).toEqual(['out']);
    expect(dependentOf({ add: { out: (row) => row.secret === 41 } })).toEqual(['out']);
  });

  // oxlint-disable-next-line typescript/no-explicit-any -- a migration gets unchecked values
  it.each<(secret: any) => unknown>([
    (it) => it.toFixed(),
    (it) => it.home.zip.trim(),
    (it) => (typeof it === 'boolean' ? !it : fail()),
    (it) => it.map(({ pin }: { pin: string }) => pin.trim()),
    (it) => [...it.list, new Date(it.born).toISOString()],
  ])('finds nothing if a function converts the field in its place: %#', (convert) => {
    expect(dependentOf((row) => ({ secret: convert(row.secret), n: 0 }))).toEqual([]);
  });

  it('has no outcome if the function accepts no made-up value', () => {
    expect(dependentOf(fail)).toBeUndefined();
  });

  it('lists the missing fields that the functions ask for', () => {
    const migration: Migration = {
      add: { n: (row) => 'a' in row },
      value: (row) => ({ ...row, out: row.id + row.b.trim() + row.c }),
    };
    expect(trialOf(migration, { id: 1 }).missingFields()).toEqual(['a', 'b', 'c']);
  });

  it('finds the field of a later row to which a function has moved a value', () => {
    const moving: Migration = ({ price, id }) => ({ id: id ?? 1, cost: price });
    expect(trialOf(moving, { id: 1, cost: 41 }).destinationsOf('price')).toEqual(['cost']);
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
    expect(trail).toMatchObject({ successors, isMigrated, isReused });
  });

  it('knows the migrations whose functions get whole rows, and the names in each', () => {
    const work = topicWith({ add: { n: 0 } }, (row) => row, {
      rename: { a: 'b' },
      add: { m: 0, k: () => 0 },
    });
    const trail = trailOf(work, 'a');
    expect(versionsWithFunctions(work)).toEqual([3, 4]);
    expect([namesAt(trail, 3), namesAt(trail, 4)]).toEqual([['a'], ['b']]);
  });
});
