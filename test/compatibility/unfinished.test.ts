/** A server finishes the erasures whose notes an earlier version has left. */
import * as rooms from 'odradek/rooms';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';
import { appOf } from './unfinished/app.ts';

const stored = await storedData<Record<string, StoredFiles>>('unfinished-c9b18095');

it.each(['room', 'event', 'author'])('finishes the erasure of the kind %s', async (kind) => {
  await using folder = await temporaryFolder();
  await unpack(stored[kind]!, folder.path);
  await using broker = await startBroker({ app: appOf(rooms), dataDir: folder.path, port: 0 });
  await until(async () => (await broker.room('a').read('notes')).length === 0);
  expect(await broker.room('b').read('notes')).toMatchObject([{ value: 'kept' }]);
});
