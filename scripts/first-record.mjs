// Prints what a page downloads until the first record of `openBus` is stored, and the time to that record on a slow
// link. The page is bundled by esbuild from the installed package. Run `npm run build` first.
//
//   --page NAME     `app` or `bus`: until the first message of a room, with `openRooms` or with `openBus`
//   --folder DIR    a folder that contains node_modules/odradek (default: the result of `npm run build`)
//   --runs N        the number of visits (default: 5)
//   --policy TEXT   the Content-Security-Policy of the page
//   --gzip          the server compresses with gzip, not with Brotli
//   --files         also lists the downloads
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { chromium } from 'playwright-core';
import { shownKiB } from './bundle-size/sizes.mjs';
import { firstRecordSite, measureFirstRecord, startRoomServer } from './first-record/measure.mjs';
import { findChromium } from './setup/programs.mjs';
import { root } from './tree.mjs';

const LINK = { bitsPerSecond: 1_600_000, latencyMs: 150 };

const { values } = parseArgs({
  options: {
    page: { type: 'string', default: 'record' },
    folder: { type: 'string', default: join(root, '.cache/reader') },
    runs: { type: 'string', default: '5' },
    policy: { type: 'string', default: '' },
    gzip: { type: 'boolean', default: false },
    files: { type: 'boolean', default: false },
  },
});
if (!/^[1-9]\d*$/.test(values.runs)) throw new RangeError('--runs must be a positive integer');
if (!['record', 'app', 'bus'].includes(values.page))
  throw new RangeError('--page must be record, app or bus');
const folder = resolve(values.folder);
const files = await firstRecordSite(folder, values.page);
const rooms = values.page === 'record' ? undefined : await startRoomServer(folder);
const browser = await chromium.launch({
  executablePath: findChromium(),
  args: ['--no-sandbox', '--disable-background-networking', '--disable-component-update'],
});
const visits = [];
const options = { rooms, policy: values.policy, encoding: values.gzip ? 'gzip' : 'br' };
try {
  // The server compresses the files during this visit.
  await measureFirstRecord(browser, files, options);
  while (visits.length < Number(values.runs))
    visits.push(await measureFirstRecord(browser, files, { ...options, link: LINK }));
} finally {
  await browser.close();
  await rooms?.stop();
}
const { bytes, requests } = visits.toSorted((a, b) => b.bytes - a.bytes)[0];
const times = visits.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
const lines = [
  ...(values.files ? requests.map((each) => `${shownKiB(each.bytes)} ${each.path}`) : []),
  `until the first ${rooms ? 'message' : 'record'}: ${shownKiB(bytes)} KiB ${options.encoding} in ${requests.length} files`,
  `at ${LINK.bitsPerSecond / 1e6} Mbit/s and ${LINK.latencyMs} ms latency: median ${times[times.length >> 1]} ms (${times.join(', ')})`,
];
process.stdout.write(`${lines.join('\n')}\n`);
