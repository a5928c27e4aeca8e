/** A server gives right answers from the indexes that an earlier version has stored. */
import * as rooms from 'odradek/rooms';
import { expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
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

it('a server keeps the start that 717d752d has noted, and gives the same indexes the same hash', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>('indexes-717d752d'), folder.path);
  await using broker = await startBroker({ app: appOf(rooms), dataDir: folder.path, port: 0 });
  await using bus = await connect({ brokers: broker.brokers });
  const state = rooms.topic('odradek.rooms.app.state', { key: 'string', value: 'string' });
  /** The entries with an empty name, in the stored version of the row and in the one that this server writes. */
  const versions: unknown[][][] = [];
  for await (const { key, value } of bus.consume(state, { from: 'earliest' })) {
    if (!key?.endsWith('|declared')) continue;
    const entries = JSON.parse(value!) as unknown[][];
    if (versions.push(entries.filter(([name]) => name === '')) === 2) break;
  }
  const [stored] = versions[0]!;
  expect(versions).toEqual([[stored], [stored, ['', stored![1], expect.any(String)]]]);
});
