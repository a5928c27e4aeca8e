/** A server gives right answers from the indexes that an earlier version has stored. */
import * as rooms from 'odradek/rooms';
import { expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf } from './indexes/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it.each([
  ['cbb8aa7e', 'builds them again', true],
  ['8256b339', 'keeps them', false],
])('with the indexes of %s, a server %s', async (commit, _, isBuilt) => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>(`indexes-${commit}`), folder.path);
  const log: string[] = [];
  const logger = createNodeLogger({ write: (line) => log.push(line) });
  await using broker = await startBroker({ app: appOf(rooms), dataDir: folder.path, logger });
  const room = broker.room('team');
  const keysOf = async (options: object): Promise<string> =>
    (await room.query('tasks', { index: 'byState', where: { state: 'open' }, ...options }))
      .map(({ key }) => key)
      .join();
  expect([await keysOf({}), await keysOf({ user: { id: 'ann' } })]).toEqual(['c,b,a', 'a,b,c']);
  await room.publish('tasks', { key: 'a', value: null });
  expect([await keysOf({}), await keysOf({ user: { id: 'ann' } })]).toEqual(['c,b', 'b,c']);
  expect(log.join().includes('indexes are being built')).toBe(isBuilt);
  expect(log.join()).not.toContain('the store of rooms is built again');
});
