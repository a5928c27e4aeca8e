/** Commit 56be284f has an entry for each term of an index over words, and d8c813a1 is the first with blocks. Both stores open. */
import { expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import * as product from '../../packages/rooms/src/entry.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack } from './stored-data.ts';
import { appOf } from './words/app.ts';

const { app, notes } = appOf(product);

it.each([
  ['56be284f', true],
  ['d8c813a1', false],
])('searches the rows that %s has stored', async (commit, isBuiltAgain) => {
  await using folder = await temporaryFolder();
  await unpack(await storedData(`words-${commit}`), folder.path);
  const log: string[] = [];
  const logger = createNodeLogger({ write: (line) => log.push(line) });
  await using broker = await startBroker({ app, dataDir: folder.path, logger });
  const room = broker.room('team');
  const found = async (words: string): Promise<string> => {
    const rows = await room.query(notes, { index: 'byText', where: { words } } as never);
    return rows.map(({ key }) => key).join();
  };
  expect(await Promise.all(['red ap', 'quinces', 'w2799'].map(found))).toEqual([
    'd,a,b',
    '',
    'long',
  ]);
  await room.publish(notes, { key: 'a', value: { n: 5, text: 'red apples' } });
  expect(await found('red')).toBe('d,b,a');
  expect(log.join().includes('indexes are being built')).toBe(isBuiltAgain);
  expect(log.join()).not.toContain('the store of rooms is built again');
});
