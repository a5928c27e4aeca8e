// Measures a TanStack DB table with 100,000 rows in Chromium: how long the first query takes, how long it takes to
// update a row, and how much memory the page needs. The script compares two ways to store the rows: a topic, and
// TanStack DB's own persistence.
//
//   node test/bench/browser/rows/main.mjs [--rows 100000] [--rounds 3]
import { build as buildModule } from 'esbuild';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { chromium } from 'playwright-core';
import { build, preview } from 'vite';

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '3' },
  },
});
const support = await buildModule({
  entryPoints: [join(import.meta.dirname, '../../../support/chromium.ts')],
  bundle: true,
  platform: 'node',
  format: 'esm',
  write: false,
});
const { chromiumFlags, findChromium } = await import(
  `data:text/javascript,${encodeURIComponent(support.outputFiles[0].text)}`
);
const folder = mkdtempSync(join(tmpdir(), 'odradek-rows-'));
const library = '@tanstack/browser-db-sqlite-persistence';
const install = ['install', '--prefix', folder, '--ignore-scripts', `${library}@0.2.20`];
execFileSync('npm', install, { stdio: 'ignore' });
const options = {
  root: import.meta.dirname,
  resolve: { alias: { [library]: join(folder, 'node_modules', library) } },
  logLevel: 'error',
  worker: { format: 'es' },
  build: { outDir: join(folder, 'site'), emptyOutDir: true, target: 'es2022' },
  preview: { host: '127.0.0.1', port: 0 },
};
await build(options);
const server = await preview(options);
const [url] = server.resolvedUrls.local;
try {
  for (const side of ['topic', 'sqlite']) await measure(side);
} finally {
  await server.close();
  rmSync(folder, { recursive: true, force: true });
}

async function measure(side) {
  const browser = await chromium.launchPersistentContext(join(folder, side), {
    executablePath: findChromium(),
    args: [...chromiumFlags],
  });
  try {
    const load = async () => {
      const page = await browser.newPage();
      await page.goto(url);
      await page.waitForFunction(() => 'open' in globalThis);
      return page;
    };
    const first = await load();
    await first.evaluate((args) => fill(...args), [side, Number(values.rows)]);
    await first.close();
    const results = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      const page = await load();
      const result = await page.evaluate((name) => open(name), side);
      const session = await browser.newCDPSession(page);
      await session.send('HeapProfiler.collectGarbage');
      const { usedSize } = await session.send('Runtime.getHeapUsage');
      results.push({ ...result, heapMiB: usedSize / 2 ** 20 });
      await page.close();
    }
    const medians = Object.keys(results[0]).map((key) => {
      const sorted = results.map((result) => result[key]).toSorted((a, b) => a - b);
      return `${key} ${sorted[Math.floor(sorted.length / 2)].toFixed(1)}`;
    });
    process.stdout.write(`${side}: ${medians.join(', ')}\n`);
  } finally {
    await browser.close();
  }
}
