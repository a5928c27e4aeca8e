// Prints where the script of the benchmark `beside-zero` comes from, and how much of it Chromium runs.
//
// npm run build && node scripts/bundle-size/profile.mjs [FOLDER] [--modules]
//
// FOLDER contains node_modules/odradek, and is the trial build by default. --modules prints each module in place of each
// directory. The sizes are bytes of minified code. A function counts as a whole if it has been called.
import { readFileSync } from 'node:fs';
import { SourceMap, createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { chromium } from 'playwright-core';
import { parseArguments } from '../arguments.mjs';
import { serveSite } from '../first-record/site.mjs';
import { findChromium } from '../setup/programs.mjs';
import { root } from '../tree.mjs';

const APPS = join(root, 'test/bench/beside-zero/apps');
const HTML = '<!doctype html><body><script type=module src=/page.js></script>';
const ROWS = 500;
/** The page stores its rows within this time. */
const IDLE_MS = 2500;

const { values, positionals } = parseArguments({
  options: { modules: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const folder = resolve(positionals[0] ?? join(root, '.cache/reader'));
const { code, map } = await bundle();
const { untilRows, inAll, heapBytes } = await run();

const sizes = {};
for (const [at, source] of sourcesOfCharacters().entries()) {
  const name = values.modules ? source : dirname(source);
  const size = (sizes[name] ??= { bytes: 0, 'run until the first rows': 0, 'run at all': 0 });
  size.bytes += 1;
  size['run until the first rows'] += untilRows[at];
  size['run at all'] += inAll[at];
}
console.table(Object.fromEntries(Object.entries(sizes).sort()));
console.table({
  'the script': sizeOf(code),
  'what runs at all': sizeOf(code.replaceAll(/[^]/g, (it, at) => (inAll[at] ? it : ''))),
  'what runs until the first rows': sizeOf(
    code.replaceAll(/[^]/g, (it, at) => (untilRows[at] ? it : '')),
  ),
});
console.log(`The heap after the first visit has ${heapBytes} bytes.`);

function sizeOf(text) {
  return { bytes: text.length, gzip: gzipSync(text, { level: 9 }).length };
}

async function bundle() {
  const { outputFiles } = await build({
    entryPoints: [join(APPS, 'odradek-page.js')],
    alias: { 'odradek/app': join(folder, 'node_modules/odradek/dist/lib/page/app.js') },
    outdir: folder,
    bundle: true,
    minify: true,
    format: 'esm',
    sourcemap: 'external',
    write: false,
  });
  const textOf = (ending) => outputFiles.find(({ path }) => path.endsWith(ending)).text;
  return { code: textOf('.js'), map: JSON.parse(textOf('.map')) };
}

/** In the package, a comment above the code of each module has the path of its source. */
function sourcesOfCharacters() {
  const sourcesOfLines = map.sources.map((file, at) => {
    let source = file;
    return (map.sourcesContent[at] ?? '').split('\n').map((line) => {
      source = /^\/\/ ((packages|node_modules)\/\S+)$/.exec(line)?.[1] ?? source;
      return source;
    });
  });
  const positions = new SourceMap(map);
  return code.split(/(?<=\n)/).flatMap((text, line) =>
    Array.from(text, (_, column) => {
      const { originalSource = '', originalLine } = positions.findEntry(line, column);
      const source = sourcesOfLines[map.sources.indexOf(originalSource)]?.[originalLine];
      return (source ?? originalSource).replaceAll(/^.*(packages|node_modules)\/|src\//g, '');
    }),
  );
}

/** Without Postgres, the server runs the page's own mutation. */
async function startServer() {
  const installed = createRequire(join(folder, 'page.js'));
  const { defineApp, mutation, topic } = installed('odradek/app');
  const issues = topic('issues', { keep: 'latest', indexes: { byState: ['state', 'created'] } });
  const vote = mutation('vote', {
    topic: issues,
    args: 'json',
    run: async (tx, id) => tx.update(`${id}`, { votes: (await tx.get(`${id}`)).votes + 1 }),
  });
  const app = defineApp({
    topics: { issues },
    authenticate: () => ({ id: 'ann' }),
    rooms: { 'team/:id': { read: () => true, mutations: [vote] } },
  });
  const server = await installed('odradek/testing').startTestBroker({ app });
  const room = server.room('team/1');
  for (let id = 5; id <= ROWS; id += 5) {
    const value = { id, state: 'open', votes: 0, created: id, title: 'a title '.repeat(25) };
    await room.publish(issues, { key: `${id}`, value });
  }
  return server;
}

/** Measures a first visit. Then the page calls its mutation and is reloaded, which counts only for `inAll`. */
async function run() {
  const server = await startServer();
  const site = await serveSite(new Map(Object.entries({ '/': HTML, '/page.js': code })));
  const detach = server.attach(site.server);
  const browser = await chromium.launch({
    executablePath: findChromium(),
    args: ['--no-sandbox', '--disable-background-networking', '--disable-component-update'],
  });
  try {
    const probe = `window.newestId = ${ROWS}; ${readFileSync(join(APPS, 'probe.js'), 'utf8')}`;
    const openPage = async () => {
      const page = await browser.newPage();
      await page.addInitScript(probe);
      return { page, tools: await page.context().newCDPSession(page) };
    };
    return {
      ...(await cover(await openPage(), site)),
      heapBytes: await heapOf(await openPage(), site),
    };
  } finally {
    await browser.close();
    detach();
    await Promise.all([site[Symbol.asyncDispose](), server.stop()]);
  }
}

/** Resolves to two arrays, which have a 1 for each character of the code that has run. */
async function cover({ page, tools }, site) {
  const hasRun = new Uint8Array(code.length);
  const collect = async () => {
    const { result } = await tools.send('Profiler.takePreciseCoverage');
    for (const { functions } of result.filter(({ url }) => url.endsWith('/page.js'))) {
      const now = new Uint8Array(code.length);
      // A function comes before those within it.
      for (const { ranges } of functions)
        now.fill(Math.sign(ranges[0].count), ranges[0].startOffset, ranges[0].endOffset);
      for (const [at, it] of now.entries()) hasRun[at] |= it;
    }
  };
  await tools.send('Profiler.enable');
  await tools.send('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  // The debugger stops the page when it shows its rows.
  await page.addInitScript(`Object.defineProperty(window, 'shownMs', {
    configurable: true,
    set(value) { Object.defineProperty(window, 'shownMs', { value }); debugger; },
  })`);
  await tools.send('Debugger.enable');
  const paused = new Promise((done) => tools.once('Debugger.paused', done));
  await page.goto(site.origin, { waitUntil: 'commit' });
  await paused;
  await collect();
  const first = hasRun.slice();
  await tools.send('Debugger.disable');
  await page.evaluate(`vote(${ROWS})`);
  await sleep(IDLE_MS);
  await collect();
  await page.reload();
  await page.waitForFunction('window.shownMs');
  await collect();
  return { untilRows: first, inAll: hasRun };
}

/** Coverage keeps data in the heap, so this needs a page of its own. */
async function heapOf({ page, tools }, site) {
  await page.goto(site.origin);
  await sleep(IDLE_MS);
  if (!(await page.evaluate('window.shownMs'))) throw new Error('the page has shown no rows');
  await tools.send('HeapProfiler.collectGarbage');
  const { usedSize, backingStorageSize } = await tools.send('Runtime.getHeapUsage');
  return usedSize + backingStorageSize;
}
