// A page of rooms.test.ts. It uses the broker of a bus whose only server is a room server.
import { createCollection } from '@tanstack/db';
import { openBus, openChannel, topic } from 'odradek/bus';
import { view } from 'odradek/state';
import { topicCollection } from 'odradek/tanstack-db';

const from = 'earliest';
const open = (name) => openBus({ name, user: 'ann', upstream: '/bus' });
const bytes = (value) => new TextEncoder().encode(JSON.stringify(value));

async function take(count, messages) {
  const taken = [];
  for await (const message of messages) if (taken.push(message) === count) break;
  return taken;
}
const values = async (count, messages) => (await take(count, messages)).map(({ value }) => value);

/** Makes all calls before the first one can have an answer. */
async function useAtOnce(bus) {
  const changing = { n: 1 };
  const sent = [
    bus.producer.send('events', { value: bytes(0) }),
    bus.send('events', { key: 'k', value: changing, headers: { a: 'b' }, timestampMs: Date.now() }),
    bus.producer.send('events', { value: bytes(2) }),
    bus.send('events', { value: null }),
  ];
  changing.n = 2;
  const queue = bus.queue('events', { group: 'workers', from });
  const consumer = bus.newConsumer({ from, mayCreateTopics: true });
  const [posting, listening] = [0, 1].map(() => openChannel(bus, 'talk', { from }));
  const heard = new Promise((resolve) => (listening.onmessage = ({ data }) => resolve(data)));
  const clicks = topic('clicks', { keep: 'forever' });
  const sum = view({
    bus,
    topic: clicks,
    version: '1',
    initial: 0,
    reduce: (it, { value }) => it + value,
  });
  const notes = createCollection(topicCollection({ bus, topic: 'notes', getKey: ({ id }) => id }));
  const uses = {
    producer: bus.producer.status.getSnapshot().value,
    offsets: Promise.all(sent).then((all) => all.map(({ offset }) => offset)),
    consumed: values(4, bus.consume('events', { from })),
    second: take(2, bus.consume('events', { from })).then(([, { key, headers }]) => [
      key,
      headers.map((it) => it.key),
    ]),
    batch: take(1, bus.consume('events', { from }).batches()).then(({ length }) => length),
    queued: sent[0].then(() => values(1, queue)),
    made: bus.admin
      .createTopic({ name: 'made', partitions: 2 })
      .then(async () => (await bus.cluster.topic('made')).partitions.length),
    brokers: bus.cluster.metadata({ topics: [] }).then(({ brokers }) => brokers.length),
    polled: consumer
      .assign([{ topic: 'events', partition: 0 }])
      .then(async () => (await consumer.poll()).records[0].offset),
    heard: posting.postMessage('hello').then(() => heard),
    sum: bus.send(clicks, { value: 5 }).then(
      () =>
        new Promise((resolve) => {
          const look = () => sum.getSnapshot() === 5 && resolve(5);
          sum.subscribe(look);
          look();
        }),
    ),
    notes: notes
      .insert({ id: 'a' })
      .isPersisted.promise.then(async () => (await notes.toArrayWhenReady()).map(({ id }) => id)),
  };
  const results = {};
  for (const [name, use] of Object.entries(uses)) results[name] = await use;
  await Promise.all([sum.close(), notes.cleanup(), consumer.close()]);
  return { ...results, signedOut: await bus.signOut() };
}

const [warnings, problems] = [[], []];
// oxlint-disable-next-line no-console -- the test reads the warnings
console.warn = (text) => warnings.push(text);
addEventListener('unhandledrejection', ({ reason }) => problems.push(String(reason)));

let idle;
globalThis.late = {
  warnings,
  problems,
  useAtOnce: async () => useAtOnce(idle ?? (await open('at-once'))),
  async open() {
    idle = await open('idle');
  },
  preload: () => idle.preload(),
  /** Ends the bus before it has answered any call. */
  async closeAtOnce() {
    const bus = await open('closed');
    const sent = [bus.send('last', { value: 1 }), bus.producer.send('last', { value: bytes(2) })];
    await bus.close();
    await Promise.all(sent);
    const later = await bus.send('last', { value: 3 }).catch(({ name }) => name);
    const again = await open('closed');
    const kept = await values(2, again.consume('last', { from }));
    await again.close();

    const unused = await open('closed');
    const signedOut = await unused.signOut();
    const afterSignOut = await unused.send('last', { value: 3 }).catch(({ name }) => name);
    const next = await open('closed');
    const { offset } = await next.send('last', { value: 4 });
    await next.close();
    return { later, kept, signedOut, afterSignOut, offset };
  },
  async sendTopicOfApp() {
    const bus = await open('mistaken');
    await Promise.all(['messages', 'messages', 'own'].map((name) => bus.send(name, { value: 1 })));
    await (await bus.room('mistaken').publish('messages', { value: 1 })).settled();
    await bus.send('messages', { value: 1 });
    await bus.close();
  },
  async openWithAddress() {
    await (await openBus({ name: 'address', upstream: `ws://${location.host}/bus` })).close();
  },
};
