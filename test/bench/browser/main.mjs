// Measures the speed of Odradek's storage and brokers in Chromium. For comparison, the script also measures the
// browser's storage without Odradek. Chromium runs with a persistent user profile, so all data is written to the disk.
//
//   node test/bench/browser/main.mjs [--rounds 3] [--seconds 1] [--only opfs|indexeddb|first|records]
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import { chromium } from 'playwright-core';

const { rolldown } = await import(
  pathToFileURL(createRequire(fileURLToPath(import.meta.resolve('vite'))).resolve('rolldown')).href
);
const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1' },
    only: { type: 'string' },
  },
});
const { outputFiles } = await build({
  entryPoints: {
    worker: join(import.meta.dirname, 'worker.ts'),
    page: join(import.meta.dirname, 'page.ts'),
  },
  outdir: '/',
  bundle: true,
  minify: true,
  splitting: true,
  format: 'esm',
  platform: 'browser',
  target: 'es2022',
  write: false,
});
const HTML = '<!doctype html><title>bench</title><script type="module" src="/page.js"></script>';
const scripts = new Map(outputFiles.map(({ path, contents }) => [path, contents]));
for (const [path, code] of await brokerWorker()) scripts.set(path, code);
const server = createServer(({ url }, response) => {
  const script = scripts.get(url);
  response.setHeader('content-type', script === undefined ? 'text/html' : 'text/javascript');
  response.end(script ?? HTML);
});
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const profile = mkdtempSync(join(tmpdir(), 'odradek-bench-'));
const { chromiumFlags, findChromium } = await chromiumSupport();
const browser = await chromium.launchPersistentContext(profile, {
  executablePath: findChromium(),
  args: [...chromiumFlags],
});
try {
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${server.address().port}/`);
  const run = (it) =>
    page.evaluate(
      (data) =>
        new Promise((resolve, reject) => {
          const worker = new Worker('/worker.js', { type: 'module' });
          worker.addEventListener('error', ({ message }) => reject(new Error(message)));
          worker.addEventListener('message', ({ data: { mibPerSecond, error } }) => {
            worker.terminate();
            if (error === undefined) resolve(mibPerSecond);
            else reject(new Error(error));
          });
          worker.postMessage(data);
        }),
      it,
    );
  if ((values.only ?? 'first') === 'first') await firstRecords(page);
  if ((values.only ?? 'records') === 'records') await compareWithRows(page);
  const storages = ['opfs', 'indexeddb'].filter((it) => (values.only ?? it) === it);
  if (storages.length > 0)
    process.stdout.write('storage    flushed  depth     raw    ours  MiB/s   ratio\n');
  for (const storage of storages)
    for (const flush of [false, true])
      for (const depth of [1, 16, 64]) {
        const windowMs = Number(values.seconds) * 1000;
        const sums = { raw: [], ours: [] };
        for (let round = 0; round < Number(values.rounds); round++) {
          sums.raw.push(await run({ storage, flush, depth, isRaw: true, windowMs }));
          sums.ours.push(await run({ storage, flush, depth, isRaw: false, windowMs }));
        }
        const [raw, ours] = [median(sums.raw), median(sums.ours)];
        process.stdout.write(
          `${storage.padEnd(10)} ${String(flush).padEnd(7)} ${String(depth).padStart(6)} ${raw.toFixed(1).padStart(7)} ${ours.toFixed(1).padStart(7)} ${(ours / raw).toFixed(2).padStart(14)}\n`,
        );
      }
} finally {
  await browser.close();
  server.close();
  rmSync(profile, { recursive: true, force: true });
}

/**
 * The time from the start of the worker to the first record on the disk. If the broker has no data yet, that includes
 * the creation of the topic.
 */
async function firstRecords(page) {
  await page.waitForFunction(() => 'firstRecord' in globalThis);
  for (const storage of ['opfs', 'indexeddb'])
    for (const isNew of [true, false]) {
      const times = [];
      for (let round = 0; round < 10; round++)
        times.push(
          await page.evaluate(
            (args) => firstRecord(...args),
            [storage, `first-${storage}-${isNew ? round : 0}`, isNew],
          ),
        );
      const [started, topic, record] = ['startedMs', 'topicMs', 'recordMs'].map((it) =>
        median(times.map((time) => time[it])).toFixed(0),
      );
      process.stdout.write(
        `first record over ${storage}, ${isNew ? 'new data' : 'existing data'}: ${record} ms, best ${Math.min(...times.map((time) => time.recordMs)).toFixed(0)} (broker started ${started}, topic ready ${topic})\n`,
      );
    }
}

/**
 * Compares two rates: the records per second that a client can send to a broker, and the rows per second that an
 * application can write to IndexedDB without a broker.
 */
async function compareWithRows(page) {
  await page.waitForFunction(() => 'records' in globalThis);
  const windowMs = Number(values.seconds) * 1000;
  const sums = { rows: [], opfs: [], indexeddb: [] };
  for (let round = 0; round < Number(values.rounds); round++) {
    const name = `records-${round}`;
    sums.rows.push(await page.evaluate((args) => rows(...args), [`${name}-rows`, windowMs]));
    for (const storage of ['opfs', 'indexeddb'])
      sums[storage].push(
        await page.evaluate((args) => records(...args), [storage, `${name}-${storage}`, windowMs]),
      );
  }
  const rowsPerSecond = median(sums.rows);
  process.stdout.write(`1 KiB records per second: rows in IndexedDB ${rowsPerSecond.toFixed(0)}`);
  for (const storage of ['opfs', 'indexeddb']) {
    const ours = median(sums[storage]);
    process.stdout.write(
      `, a broker over ${storage} ${ours.toFixed(0)} (${(ours / rowsPerSecond).toFixed(1)} times)`,
    );
  }
  process.stdout.write('\n');
}

/**
 * Bundles the broker's worker as Vite does for `new Worker(new URL(…))`. The worker gets a bundle of its own. Its main
 * file also contains all modules that it imports statically.
 */
async function brokerWorker() {
  const bundle = await rolldown({
    input: {
      broker: join(import.meta.dirname, '../../../packages/web/src/worker/broker.worker.ts'),
    },
    platform: 'browser',
  });
  const { output } = await bundle.generate({ format: 'esm', minify: true, comments: false });
  await bundle.close();
  return output.map(({ fileName, code }) => [`/${fileName}`, code]);
}

/** Loads the module with which the tests find and start Chromium. */
async function chromiumSupport() {
  const built = await build({
    entryPoints: [join(import.meta.dirname, '../../support/chromium.ts')],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
  });
  return import(`data:text/javascript,${encodeURIComponent(built.outputFiles[0].text)}`);
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
}
