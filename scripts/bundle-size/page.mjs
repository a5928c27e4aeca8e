// Creates the text of docs/reference/bundle-size.md.
import { FIRST_RECORD_KIB } from '../first-record/measure.mjs';
import { GROWTH_MAX } from './growth.mjs';
import { shownKiB } from './sizes.mjs';

const PARTS_MAX = 13;

const row = ({ name, what, minified, gzipped, promisedKiB }) =>
  `| ${name.replace(/^\w+\.js/, '`$&`')}: ${what} | ${shownKiB(minified)} | ${shownKiB(gzipped)} | ${promisedKiB ?? ''} |`;
const bundleTable = (title, rows) => [
  `| ${title} | minified | gzip | promised |`,
  '| --- | --: | --: | --: |',
  ...rows.map(row),
];

export function page(
  { builtAhead, later, fromSources, brokers, workerLoads, consoleLoads },
  rooms,
) {
  const [{ parts }] = builtAhead;
  const largest = Object.entries(parts)
    .sort(([, a], [, b]) => b - a)
    .slice(0, PARTS_MAX);
  const lines = [
    '# What a page loads',
    '',
    '<!-- Written by scripts/bundle-size.mjs. -->',
    '',
    'Sizes are in KiB and include all dependencies. For the gzip column, each file is compressed separately at',
    'level 9. The column *promised* is the maximum gzip size that the project promises for a bundle. The *first load*',
    'of a bundle is the code that a page loads at its start. The rest is loaded on demand.',
    '',
    `\`npm test\` measures every bundle again. It fails when the gzip size of a bundle is more than ${GROWTH_MAX * 100} %`,
    'larger than on this page, or larger than the promised size. A smaller growth passes, so this page may be',
    'slightly out of date. The limits are [alarms against accidents](../internals/package.md#size-limits).',
    '',
    '`node scripts/bundle-size.mjs` writes the current sizes to this page and to scripts/bundle-size/recorded.jsonl. That file also',
    'shows how many bytes each library and each source folder contributes to a bundle.',
    '',
    '## A page with rooms',
    '',
    'The page sends a message, shows it, and keeps its writes and its copies of rooms in IndexedDB. It starts no worker.',
    'esbuild bundles it from the built package. `test/page/rooms.test.ts` checks the promised sizes.',
    '[The time to the first message](browser.md#a-page-with-rooms) is on another page.',
    '',
    'The other products are bundled in the same way, and `node scripts/bundle-size.mjs --peers` installs them. Of these,',
    'only Replicache stores data in the browser.',
    '',
    ...bundleTable('page', rooms),
    '',
    '## Built ahead',
    '',
    'The client comes in three prebuilt bundles: `client.js`, `producer.js` and `odradek.js`. An application loads one',
    'of them. `npm run build` writes them to packages/web/dist. `npx vitest run --project bundle` tests the built',
    "files: it loads them in Chromium and runs the client's tests.",
    '',
    ...bundleTable('bundle', builtAhead),
    '',
    'These files are loaded on demand. They are not part of a first load:',
    '',
    '| part | minified | gzip |',
    '| --- | --: | --: |',
    ...later.map(
      ({ name, minified, gzipped }) => `| ${name} | ${shownKiB(minified)} | ${shownKiB(gzipped)} |`,
    ),
    '',
    'These are the largest parts of the first load of `client.js`, measured before they are minified:',
    '',
    '| part | KiB |',
    '| --- | --: |',
    ...largest.map(([name, bytes]) => `| ${name} | ${shownKiB(bytes)} |`),
    '',
    "## By an application's own bundler",
    '',
    'An application can also import Odradek and bundle it with its own bundler. Each row below names a set of imports,',
    'which esbuild bundles from the sources (ES modules, es2022, minified). The sizes count only the code that is',
    'loaded immediately. The table uses these terms:',
    '',
    '- The *host* gives the client what it needs from the browser: WebSocket connections, a clock, random numbers,',
    '  compression and checksums.',
    '- A *bus* is the client object that `connect` or `openBus` returns.',
    '- `openBus` connects a page to a broker that runs in the browser, in a *worker*. Its code is loaded in two',
    '  steps. The import loads only a part of the client. The call to `openBus` then loads the worker and more',
    '  client code, in parallel.',
    '- A *collection* is a set of rows in the library TanStack DB. `topicCollection` connects one to a topic.',
    '',
    ...bundleTable('entry', fromSources),
    '',
    '## The broker in a page',
    '',
    'A page can run the same broker that runs on servers, with metadata quorum, consumer groups and replication. The',
    "broker then stores its data in the browser's Origin Private File System (OPFS).",
    '',
    'This bundle is built with the same esbuild settings as those in the previous section. Optional parts are not counted.',
    '',
    ...bundleTable('part', brokers),
    '',
    'The package `odradek` has a worker that is already bundled. A page downloads it in pieces.',
    `Until the first record of \`openBus\` is stored, page and worker together may download ${FIRST_RECORD_KIB} KiB with Brotli`,
    '([What the page downloads](browser.md#what-the-page-downloads)). `test/page/pieces.test.ts` checks this in Chromium.',
    '',
    ...bundleTable('part', workerLoads),
    '',
    '## The console',
    '',
    'The [console](../operating/console.md) is the web interface of a cluster. Every broker serves it at `/`.',
    '',
    ...bundleTable('part', consoleLoads),
    '',
  ];
  return lines.join('\n');
}
