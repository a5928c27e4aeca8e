/** A server beside those of earlier versions. servers/make.mjs has stored what these say. */
import { expect, it } from 'vitest';
import { createNodeLogger, startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import * as rooms from '../../packages/rooms/src/entry.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { CONTROL, PEERS, appOf, groupIn } from './servers/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

interface Data {
  readonly recheck: { readonly key: string; readonly value: string };
  readonly group: string;
  readonly server: StoredFiles;
}

it('a recheck with `inRoom` reaches only that room of that user', async () => {
  const { recheck } = await storedData<Data>('servers-6df54312');
  const asked: string[] = [];
  const app = appOf(rooms, (user, room) => asked.push(`${user} in ${room}`));
  await using broker = await startBroker({ app, port: 0 });
  await using bus = await connect({ brokers: broker.brokers });
  for (const id of ['ann', 'bob']) {
    const page = await broker.connectAs({ id });
    for (const name of ['hall', 'shop'])
      page
        .room(name)
        .timeline('notes')
        .subscribe(() => {});
  }
  await expect.poll(() => new Set(asked).size).toBe(4);
  asked.length = 0;
  expect(recheck.value).toContain('"inRoom":"shop"');
  await bus.send(rooms.topic(CONTROL, { key: 'string', value: 'string' }), recheck);
  await expect.poll(() => asked).toEqual(['ann in shop']);
});

it('a server shares no rooms with a peer of 2050c415, whose views hide less', async () => {
  const { group, server } = await storedData<Data>('servers-2050c415');
  await using folder = await temporaryFolder();
  await unpack(server, folder.path);
  const log: string[] = [];
  const logger = createNodeLogger({ write: (line) => log.push(line) });
  const options = { app: appOf(rooms), dataDir: folder.path, port: 0, config: PEERS };
  await using _ = await startBroker({ ...options, logger });
  expect(groupIn(log)).not.toBe(group);
});
