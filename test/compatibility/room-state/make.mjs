// A broker, two gateways and a Durable Object, which remember more writes and deletions than their logs still have.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';
import { removeRecords } from './removals.js';

/** Until the cleaner has run, the gateways have read all, and the object sleeps. */
const SETTLE_MS = 3000;

export async function makeRoomState(writeProgram) {
  const product = await import(
    await writeProgram(`
      export { appOf } from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { startBroker, startGateway } from './packages/node/src/entries/broker.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
      export { startWorkerd } from './test/edge/workerd.ts';
      export { HandMadePage } from './test/rooms/hosting/hand-made-page.ts';
    `)
  );
  return { node: await inNode(product), edge: await atTheEdge(product), wallTimeMs: Date.now() };
}

/** Returns the writes with their offsets. */
async function write({ HandMadePage }, url, isAgain) {
  const writes = [];
  let sequence = isAgain ? 1000 : 0;
  for (const [user, room, count] of [
    // More than a block of an index.
    ['ada', 'team', isAgain ? 2 : 70],
    ['ada', isAgain ? 'deleted' : 'deleted-early', 1],
    isAgain ? ['eve', 'erased', 1] : ['bob', 'erased-early', 1],
  ]) {
    const page = await HandMadePage.signIn(url, user, 'tab');
    for (let left = count; left > 0; left--)
      for (const topic of ['notes', 'tasks']) {
        const message = { sequence: ++sequence };
        const content = { key: topic === 'tasks' ? 'a' : null, value: message };
        const { type, offset } = await page.write(room, topic, { ...content, message });
        assert.equal(type, 'written');
        writes.push({ user, room, topic, sequence, offset, ...content });
      }
    page.socket.close();
  }
  await pause(SETTLE_MS);
  return writes;
}

async function inNode(product) {
  const folder = await mkdtemp(join(tmpdir(), 'room-state-'));
  const optionsOf = (name) => ({
    app: product.appOf(product.rooms, name === 'sized'),
    dataDir: join(folder, name),
  });
  const config = { 'log.cleaner.backoff.ms': 100, 'log.segment.delete.delay.ms': 0 };
  const writes = [];
  for (const isAgain of [false, true]) {
    const broker = await product.startBroker({ ...optionsOf('broker'), port: 0, config });
    const gateways = [];
    for (const name of ['gateway', 'sized'])
      gateways.push(await product.startGateway({ ...optionsOf(name), brokers: broker.brokers }));
    const site = createServer();
    await once(site.listen(0, '127.0.0.1'), 'listening');
    broker.attach(site);
    writes.push(...(await write(product, `ws://127.0.0.1:${site.address().port}/bus`, isAgain)));
    await removeRecords(broker, isAgain);
    await pause(SETTLE_MS);
    for (const server of [...gateways, broker]) await server.stop();
    site.close();
  }
  return { writes, files: await takeFiles(folder) };
}

async function atTheEdge(product) {
  const workerd = await product.startWorkerd({
    entry: new URL('worker.js', import.meta.url),
    objects: { TENANTS: 'Tenant' },
  });
  try {
    const writes = [];
    for (const isAgain of [false, true]) {
      writes.push(...(await write(product, `ws://127.0.0.1:${workerd.port}/bus`, isAgain)));
      assert((await workerd.fetch(`/remove?${isAgain}`)).ok, workerd.output);
      await pause(SETTLE_MS);
    }
    return { writes, statements: await (await workerd.fetch('/dump')).json() };
  } finally {
    await workerd[Symbol.asyncDispose]();
  }
}
