// Runs a page and a server of a given Odradek version, and stores what both have written in one file.
// browser-data.test.ts checks that a later version can open it.
//
//   node test/compatibility/make-browser-data.mjs CHECKOUT FILE
//
// CHECKOUT is the path of a checkout of the version to run. It must already be built.
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { fillBrowser, startBroker } from './earlier-version.mjs';

const [checkout, file] = process.argv.slice(2).map((it) => resolve(it));

// Each bus ends with a batch in doubt. It has either arrived at the server, or was lost on the way.
const PAGE = `
  import { Bus } from '@odradek/client';
  import { view } from '@odradek/state';
  import { BusNetwork, openBus, topic } from '@odradek/web/bus';
  const until = async (holds) => {
    while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 20));
  };
  const send = WebSocket.prototype.send;

  globalThis.fill = async (upstream, storage, fate) => {
    const name = storage + '-' + fate;
    const network = new BusNetwork();
    const bus = await openBus({ name, upstream, storage, network, mirror: [name] });
    await bus.send(topic('drafts', { keep: 'latest' }), { key: 'a', value: 'a draft' });

    // The log loses the events, so only the snapshot knows their sum.
    const clicks = topic('clicks', { keep: 'forever' });
    await Promise.all(Array.from({ length: 1000 }, () => bus.send(clicks, { value: 1, timestampMs: 1 })));
    // A view of a local topic needs a bus without a server.
    const local = await openBus({ name, storage });
    const sum = view({ bus: local, topic: clicks, version: '1', initial: 0, reduce: (it, { value }) => it + value });
    await sum.ready;
    await sum.close();
    await local.close();
    await bus.admin.deleteRecords([{ topic: 'clicks', partition: 0, offset: 1000 }]);
    await bus.send(clicks, { value: 5 });

    const orders = topic(name, { keep: 'forever', partitions: 1 });
    const tiny = { name: name + '.tiny', configs: { 'max.message.bytes': '100' } };
    await new Bus(bus.server).admin.createTopic(tiny);
    await bus.publish(orders, { value: 'sent' });
    await bus.publish(tiny.name, { value: 'too large '.repeat(20) });
    await bus.flush();
    for await (const _ of bus.consume(orders, { from: 'earliest' })) break;

    WebSocket.prototype.send = function (bytes) {
      if (!new TextDecoder().decode(bytes).includes('in doubt')) return send.call(this, bytes);
      if (fate === 'arrived') send.call(this, bytes);
      queueMicrotask(() => network.cut('server'));
    };
    await bus.publish(orders, { value: 'in doubt' });
    await until(() => network.isCut('server'));
    WebSocket.prototype.send = send;
    if (fate === 'arrived')
      for await (const { value } of bus.consume(orders, { from: 'earliest' })) if (value === 'in doubt') break;
    for (const value of ['unsent 1', 'unsent 2']) await bus.publish(orders, { value });
    await until(() => bus.getSnapshot().outbox.pending === 3);
  };
`;

// Neither the page nor the server stops cleanly.
const broker = await startBroker(checkout);
const calls = ['opfs', 'indexeddb'].flatMap((storage) =>
  ['arrived', 'lost'].map((fate) => [broker.upstream, storage, fate]),
);
const storage = await fillBrowser(checkout, PAGE, calls);
const server = await broker.kill();
await writeFile(file, brotliCompressSync(JSON.stringify({ storage, server })));
