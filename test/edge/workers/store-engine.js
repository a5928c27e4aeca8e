// Runs the tests of the store's engine, each in an object of its own, and answers with their results.
import { DurableObject } from 'cloudflare:workers';
import { engineContract } from '@odradek/rooms/testing/engine';
import { openDurableObjectVolume } from '@odradek/storage/durable-object';
import { openObjectEngine } from '../../../packages/edge/src/store-engine.ts';
import { expect, it, tests } from './vitest.js';
import { countsOf, watch } from './watched.js';

let storage;
const engine = (quotaBytes = Infinity) => openObjectEngine(storage, quotaBytes);
const [SMALL, LARGE] = [new Uint8Array(400), new Uint8Array(100_000)];

async function filled(name = 't') {
  const table = await engine().open(name);
  await table.write(Object.entries({ large: LARGE, small: SMALL }));
  return table;
}

async function rowsOf(work) {
  const before = countsOf().rowsWritten;
  await work();
  return countsOf().rowsWritten - before;
}

engineContract('Durable Object', () => engine);

it('writes a row for a small value, two for a large one, and none to open or clear', async () => {
  const table = await filled();
  expect([
    await rowsOf(() => table.write([['a', SMALL]])),
    await rowsOf(() => table.write([['b', LARGE]])),
    await rowsOf(() => engine().open('new')),
    await rowsOf(() => table.clear()),
  ]).toEqual([1, 2, 0, 0]);
});

it('tells names apart by their case', async () => {
  await filled('a');
  await filled('A').then((table) => table.clear());
  expect((await engine().open('a')).get('small').length).toBe(SMALL.length);
});

it('does not grow above its quota, but replaces and deletes there', async () => {
  await filled();
  const table = await engine(1).open('t');
  await expect(table.write([['more', LARGE]])).rejects.toThrow(
    "the object's storage is full: it has no room for the store of rooms",
  );
  await table.write([['large', LARGE]]);
  await table.write([['large', undefined]]);
  expect(storage.sql.databaseSize < LARGE.length).toBe(true);
});

it('is emptied whenever an earlier version removes its unused indexes', async (derived) => {
  for (let round = 0; round < 2; round++) {
    const tables = [await filled('a'), await filled('b')];
    for (const { name } of await derived.list('')) await derived.remove(name);
    expect(tables.filter((table) => table.get('small'))).toEqual([]);
    expect(storage.sql.databaseSize < LARGE.length).toBe(true);
  }
});

it('reports missing pieces, and opens empty without their table', async () => {
  const table = await filled();
  for (const damage of ['DELETE FROM', 'DROP TABLE']) {
    storage.sql.exec(`${damage} "odradek_store/t/pieces"`);
    expect(await Promise.try(() => table.get('large')).catch(({ name }) => name)).toBe(
      'DamagedStore',
    );
  }
  expect((await engine().open('t')).get('small')).toBe(undefined);
  await filled();
});

export class Test extends DurableObject {
  async run(name) {
    watch(this.ctx);
    ({ storage } = this.ctx);
    await tests.get(name)(openDurableObjectVolume(storage, { folder: '~derived' }));
    return 'passed';
  }
}

export default {
  async fetch(_, { TESTS }) {
    const results = [];
    for (const name of tests.keys())
      results.push([name, await TESTS.getByName(name).run(name).catch(String)]);
    return Response.json(results);
  },
};
