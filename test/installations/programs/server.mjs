// Checks that the installed `odradek` package works in Node, Bun and Deno. This program starts a broker in-process,
// connects a client to it, and prints one result for the broker and one for the client.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'odradek';
import { startBroker } from 'odradek/broker';
import { Kafka } from 'odradek/kafkajs';
import { defineApp, topic } from 'odradek/rooms';
import libraries from './libraries.cjs';

const outcomeOf = async (run) => {
  try {
    return { works: (await run()) === 'hello' };
  } catch (error) {
    return { works: false, error: String(error?.stack ?? error) };
  }
};

/** Serves `handle` with the runtime's own server, or else returns undefined. */
function serve(handle) {
  const options = { hostname: '127.0.0.1', port: 0 };
  if (globalThis.Bun) {
    const server = Bun.serve({ ...options, idleTimeout: 0, fetch: handle });
    return { port: server.port, stop: () => server.stop(true) };
  }
  const server = globalThis.Deno?.serve({ ...options, onListen() {} }, handle);
  return server && { port: server.addr.port, stop: () => server.shutdown() };
}

/** A client without a WebSocket writes into a room through `fetch` of the broker, and a live stream shows the record. */
async function throughFetch() {
  const app = defineApp({
    topics: [topic('words')],
    authenticate: ({ headers }) => (headers.has('cookie') ? { id: 'ann' } : undefined),
    rooms: { lobby: { read: () => true, write: { words: () => true }, streams: true } },
  });
  const rooms = await startBroker({ app, httpPort: 0 });
  const server = serve(rooms.fetch);
  const host = server ? `127.0.0.1:${server.port}` : new URL(rooms.url).host;
  const headers = { cookie: 'user=ann' };
  try {
    const page = await connect({ rooms: `ws://${host}/bus`, transport: 'http', headers });
    await rooms.room('lobby').publish('words', { value: 'earlier' });
    const live = await fetch(`http://${host}/bus/streams/words/lobby?offset=now&live=sse`, {
      headers,
    });
    await page.room('lobby').publish('words', { value: 'hello' });
    await page.close();
    let text = '';
    for await (const chunk of live.body) {
      const found = /data:\["(\w+)"\]/.exec((text += new TextDecoder().decode(chunk)));
      if (found) return found[1];
    }
    return text;
  } finally {
    await rooms.stop();
    await server?.stop();
  }
}

/** A worker thread writes the store when the broker stops. If that fails, the file is removed. */
async function writesStore() {
  const app = defineApp({
    topics: [topic('rows', { keep: 'latest' })],
    authenticate: () => undefined,
    rooms: { lobby: { read: () => true } },
  });
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-store-'));
  try {
    const rooms = await startBroker({ app, dataDir, port: 0, httpPort: 0 });
    await rooms.room('lobby').publish('rows', { key: 'a', value: 'hello' });
    await rooms.stop();
    return readdirSync(join(dataDir, '~derived/rooms')).some((name) => name.startsWith('rows-'));
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}

let broker;
const started = await outcomeOf(async () => {
  broker = await startBroker({ httpPort: 0 });
  const { ok } = await fetch(`${broker.url}/healthz`);
  if (!(await writesStore())) throw new Error('the store of rooms was not written');
  return ok && (await libraries.logInWithToken()) === 'hello' && throughFetch();
});
const client = await outcomeOf(async () => {
  const bus = await connect({
    brokers: broker.brokers,
    producer: { mayCreateTopics: true, compression: 'zstd' },
  });
  await bus.send('words', { value: 'hello' });
  for await (const { value } of bus.consume('words', { from: 'earliest' })) {
    const admin = new Kafka({ brokers: [broker.brokers] }).admin();
    await admin.connect();
    const topics = await admin.listTopics();
    await admin.disconnect();
    await bus.close();
    return topics.includes('words') && value;
  }
});
await broker?.stop();
console.log(JSON.stringify({ client, broker: started }));
