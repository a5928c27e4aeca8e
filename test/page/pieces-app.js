// The page of pieces.test.ts. It imports the built package.
import { startBroker } from 'odradek/broker';
import { openBus } from 'odradek/bus';
import { Transactions } from 'odradek/transactions';

const first = async (messages) => {
  for await (const { value } of messages) return value;
};
const from = 'earliest';
let bus;
let broker;

const app = {
  /** The address of the server answers no WebSocket. */
  async open() {
    bus = await openBus({ name: 'pieces', upstream: `ws://${location.host}` });
  },
  async preload() {
    await bus.preload();
  },
  async installServiceWorker() {
    await navigator.serviceWorker.register('/keep.js');
    await navigator.serviceWorker.ready;
  },
  async useGroup() {
    await bus.send('earlier', { value: 'zero' });
    await first(bus.consume('earlier', { group: 'earlier', from }));
  },
  /** The broker then needs the code for groups at its next start. */
  async commitAndClose() {
    await app.useGroup();
    await bus.close();
  },
  async startBroker() {
    broker = await startBroker({ name: 'dedicated' });
  },
  /** The broker needs its codecs to check a compressed batch. */
  async sendCompressed() {
    const client = await broker.connect({
      producer: { mayCreateTopics: true, compression: 'gzip' },
    });
    const { offset } = await client.send('words', { value: 'word '.repeat(100) });
    await client.close();
    return offset;
  },
  async useEverything() {
    await bus.send('events', { value: 'one' });
    const group = await first(bus.consume('events', { group: 'readers', from }));
    const queue = await first(bus.queue('events', { group: 'workers', from }));
    const transactions = new Transactions(bus.cluster, { id: 'writer', mayCreateTopics: true });
    await transactions.run((transaction) => transaction.send('totals', { value: 'two' }));
    const committed = await first(bus.consume('totals', { from, isolation: 'read_committed' }));
    await bus.admin.createTopic({
      name: 'made',
      partitions: 2,
      configs: { 'retention.ms': '5000' },
    });
    const made = (await bus.admin.listTopics()).some(({ name }) => name === 'made');
    const config = await bus.admin.topicConfig('made');
    const { documentation } = config.find(({ name }) => name === 'retention.ms');
    const tree = await bus.coordination();
    await tree.create('/node', { value: 'three' });
    const node = (await tree.get('/node')).version;
    bus.mirror(['news']);
    const isCopied = await bus.mirrored('news', new AbortController().signal);
    const hasMirrorCode = !/code/.test(bus.getSnapshot().mirror?.reason ?? '');
    await bus.publish('orders', { value: 'four' });
    const unsent = await bus.signOut().catch((error) => error.count);
    const { isErased } = await bus.signOut({ discardUnsent: true });
    return {
      group,
      queue,
      committed,
      made,
      documentation,
      node,
      isCopied,
      hasMirrorCode,
      unsent,
      isErased,
    };
  },
};
globalThis.app = app;

/** A test cannot control WebKit, so the page can run by itself. */
async function runAlone() {
  await app.open();
  await app.preload();
  await fetch('/offline');
  return app.useEverything();
}

if (location.hash === '#alone')
  void runAlone()
    .catch(String)
    .then((result) => fetch(`/result?${encodeURIComponent(JSON.stringify(result))}`));
