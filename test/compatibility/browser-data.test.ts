/**
 * Opens the storage of a browser and the data folder of its server, both written by an earlier version of Odradek. The
 * page had local topics, a mirror, a view's snapshot, a refused record, unsent records and a batch in doubt.
 */
import { connect } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startSite, type OpenPage, type Site } from '../page/page.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

/** make-browser-data.mjs created this file at commit 6369e661. */
const EARLIER = 'browser-data-6369e661';

const code = `
  import { restoreStorage } from '../compatibility/browser-storage.js';
  import { view } from '@odradek/state';
  import { BusNetwork, openBus } from '@odradek/web/bus';
  const read = async (bus, topic, count) => {
    const values = [];
    for await (const { value } of bus.consume(topic, { from: 'earliest' }))
      if (values.push(value) === count) break;
    return values;
  };
  app.restore = restoreStorage;
  app.lookOffline = async (options, copied) => {
    const network = new BusNetwork();
    network.cut('server');
    // Without the option \`mirror\`, nothing can be copied again.
    await using bus = await openBus({ ...options, network });
    const local = await openBus({ name: options.name, user: options.user });
    const sum = view({ bus: local, topic: 'clicks', version: '1', initial: 0, reduce: (it, { value }) => it + value });
    await sum.ready;
    const seen = {
      drafts: await read(bus, 'drafts', 1),
      copy: await read(bus, options.name, copied),
      clicks: sum.getSnapshot(),
      refused: (await bus.outbox.refused()).map(({ errorName }) => errorName),
      status: bus.getSnapshot(),
    };
    await sum.close();
    await local.close();
    return seen;
  };
  app.goOnline = async (options) => {
    await using bus = await openBus({ ...options, mirror: [options.name] });
    await bus.publish(options.name, { value: 'new' });
    await bus.flush();
    return { copy: await read(bus, options.name, 5), status: bus.getSnapshot() };
  };
`;

interface Options {
  readonly name: string;
  readonly upstream: string;
  readonly user: string | undefined;
}
declare const app: {
  restore(dump: string): Promise<void>;
  lookOffline(options: Options, copied: number): Promise<unknown>;
  goOnline(options: Options): Promise<unknown>;
};

let folder: TemporaryFolder;
let broker: InProcessBroker;
let site: Site;
let opened: OpenPage;
beforeAll(async () => {
  const { storage, server } = await storedData<{ storage: string; server: StoredFiles }>(EARLIER);
  folder = await temporaryFolder();
  await unpack(server, folder.path);
  broker = await startInProcess({ dataDirectory: folder.path });
  site = await startSite({ code });
  opened = await site.open('');
  await opened.page.evaluate((dump) => app.restore(dump), storage);
});
afterAll(async () => {
  await site?.[Symbol.asyncDispose]();
  await broker?.dispose();
  await folder?.[Symbol.asyncDispose]();
});

// Two of the applications begin to name their user with the new version.
it.each([
  { storage: 'opfs', batch: 'arrived', user: undefined },
  { storage: 'opfs', batch: 'lost', user: 'alice' },
  { storage: 'indexeddb', batch: 'arrived', user: 'alice' },
  { storage: 'indexeddb', batch: 'lost', user: undefined },
])(
  'finds everything in $storage, and sends the unsent records once after a batch in doubt that was $batch',
  async ({ storage, batch, user }) => {
    const name = `${storage}-${batch}`;
    const options = { name, upstream: `ws://127.0.0.1:${broker.addresses.http!.port}`, user };
    const copy = batch === 'arrived' ? ['sent', 'in doubt'] : ['sent'];
    const offline = await opened.page.evaluate(([it, copied]) => app.lookOffline(it, copied), [
      options,
      copy.length,
    ] as const);
    expect(offline).toMatchObject({
      drafts: ['a draft'],
      copy,
      clicks: 1005,
      refused: ['MESSAGE_TOO_LARGE'],
      status: { problems: [], outbox: { pending: 3, sent: 1, refused: 1, notices: [] } },
    });

    const all = ['sent', 'in doubt', 'unsent 1', 'unsent 2', 'new'];
    expect(await opened.page.evaluate((it) => app.goOnline(it), options)).toMatchObject({
      copy: all,
      status: { outbox: { pending: 0, sent: 5, refused: 1, notices: [] }, mirror: { notices: [] } },
    });
    await using server = await connect({ host: createClientHost(), brokers: broker.bootstrap });
    expect(await server.send(name, { value: 'last' })).toMatchObject({ offset: all.length });
    expect(opened.errors).toEqual([]);
  },
);
