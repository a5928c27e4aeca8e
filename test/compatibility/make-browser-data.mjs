// Runs a page and a server of a given Odradek version, and stores what both have written in one file.
// browser-data.test.ts checks that a later version can open it.
//
//   node test/compatibility/make-browser-data.mjs CHECKOUT FILE
//
// CHECKOUT is the path of a checkout of the version to run. It must already be built. CHROMIUM names the browser.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { build } from 'esbuild';
import { chromium } from 'playwright-core';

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

const bundle = async (options) => {
  const common = { bundle: true, format: 'esm', target: 'es2022', write: false };
  return (await build({ ...common, absWorkingDir: checkout, ...options })).outputFiles[0].text;
};
const served = {
  '/': '<script type="module" src="/page.js"></script>',
  '/page.js': await bundle({ stdin: { contents: PAGE, resolveDir: checkout } }),
  '/tab.worker.ts': await bundle({ entryPoints: ['packages/web/src/worker/tab.worker.ts'] }),
  '/storage.js': await readFile(new URL('browser-storage.js', import.meta.url)),
};
const site = createServer(({ url }, response) => {
  response.setHeader('content-type', url === '/' ? 'text/html' : 'text/javascript');
  response.end(served[url]);
});
await once(site.listen(0, '127.0.0.1'), 'listening');

const folder = await mkdtemp(join(tmpdir(), 'odradek-data-'));
const broker = spawn(
  process.execPath,
  [
    `${checkout}/packages/cli/bin/odradek.js`,
    ...['up', '--json', '--data-dir', folder, '--port', '0', '--http-port', '0'],
  ],
  { stdio: ['ignore', 'pipe', 'inherit'] },
);
process.on('exit', () => broker.kill('SIGKILL'));
const [addresses] = await once(broker.stdout, 'data');
const upstream = /127\.0\.0\.1:\d+/.exec(JSON.parse(addresses).http)[0];

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
const context = await browser.newContext();
const open = async () => {
  const page = await context.newPage();
  await page.goto(`http://127.0.0.1:${site.address().port}/`);
  return page;
};
for (const storage of ['opfs', 'indexeddb'])
  for (const fate of ['arrived', 'lost']) {
    const page = await open();
    await page.evaluate((args) => globalThis.fill(...args), [upstream, storage, fate]);
    // Neither the page nor the server stops cleanly.
    await page.close();
  }
const storage = await (
  await open()
).evaluate(async () => (await import('/storage.js')).dumpStorage());
await browser.close();
site.close();
broker.kill('SIGKILL');
await once(broker, 'exit');

const server = {};
for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
  const path = join(entry.parentPath ?? entry.path, entry.name);
  // These files name a process of this machine.
  if (entry.isFile() && !['odradek.pid', '~owner'].includes(entry.name))
    server[relative(folder, path)] = await readFile(path, 'base64');
}
await rm(folder, { recursive: true });
await writeFile(file, brotliCompressSync(JSON.stringify({ storage, server })));
