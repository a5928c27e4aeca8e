// Measures the sizes of the bundles that a web page loads, after minification and compression. Writes the sizes to
// docs/reference/bundle-size.md for readers, and to scripts/bundle-size/recorded.jsonl for the next comparison. With --check, the script
// writes nothing, and fails if a bundle has grown too much (bundle-size/growth.mjs). Without --check, it needs the result
// of `npm run build` and Chromium. With --peers, it first installs the products that the page names for comparison.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findGrownBundles } from './bundle-size/growth.mjs';
import { measure } from './bundle-size/measure.mjs';
import { page } from './bundle-size/page.mjs';
import { shownKiB } from './bundle-size/sizes.mjs';
import { root } from './tree.mjs';

const COMMAND = 'node scripts/bundle-size.mjs';
const PAGE = join(root, 'docs/reference/bundle-size.md');
const RECORD = join(root, 'scripts/bundle-size/recorded.jsonl');

const measured = await measure();
const { builtAhead, fromSources, brokers, workerLoads, consoleLoads } = measured;
const bundles = [...builtAhead, ...fromSources, ...brokers, ...workerLoads, ...consoleLoads];
if (!process.argv.includes('--check')) {
  const { installPeers, measurePeers, measureRooms } = await import('./bundle-size/rooms.mjs');
  if (process.argv.includes('--peers')) installPeers();
  const rooms = [...(await measureRooms()), ...(await measurePeers())];
  writeFileSync(PAGE, page(measured, rooms));
  writeFileSync(RECORD, bundles.map((bundle) => `${JSON.stringify(toRecord(bundle))}\n`).join(''));
}

const recorded = readRecord();
for (const { name, gzipped } of bundles) {
  const before = recorded[name] === undefined ? 'nothing' : shownKiB(recorded[name].gzipped);
  process.stdout.write(`${name}: ${shownKiB(gzipped)} KiB, recorded: ${before}\n`);
}
const complaints = findGrownBundles(bundles, recorded, COMMAND);
if (complaints.length > 0) {
  process.stderr.write(`\n${complaints.join('\n')}\n`);
  process.exitCode = 1;
}

function toRecord({ name, minified, gzipped, parts }) {
  const sorted = Object.entries(parts).sort(([a], [b]) => (a < b ? -1 : 1));
  return { name, minified, gzipped, parts: Object.fromEntries(sorted) };
}

/** The recorded sizes by the names of the bundles. */
function readRecord() {
  if (!existsSync(RECORD)) return {};
  const lines = readFileSync(RECORD, 'utf8').trim().split('\n');
  return Object.fromEntries(lines.map((line) => JSON.parse(line)).map((each) => [each.name, each]));
}
