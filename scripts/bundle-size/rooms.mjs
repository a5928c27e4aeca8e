// Measures pages with rooms, which are bundled from the built package, and the clients of similar products.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import {
  FIRST_MESSAGE_KIB,
  WHOLE_PAGE_KIB,
  firstRecordSite,
  measureFirstRecord,
  startRoomServer,
} from '../first-record/measure.mjs';
import { bundleSite } from '../first-record/site.mjs';
import { findChromium } from '../setup/programs.mjs';
import { root } from '../tree.mjs';
import { sizeOf } from './sizes.mjs';

const INSTALLED = join(root, '.cache/reader');
const PEERS_FOLDER = join(root, '.cache/bundle-size-peers');
const PEERS_RECORD = join(root, 'scripts/bundle-size/peers.json');
const WHOLE_PAGES = [
  ['app', '`openRooms` of `odradek/app`', 'all files that the bundler writes'],
  ['queries', 'with queries', 'also `query` and `count`'],
  ['tables', 'with queries, a table and a mutation', 'also `table` and `mutation`'],
];
const PEERS = [
  ["Socket.IO's client", 'socket.io-client', '4.8.4', 'io'],
  ["Centrifugo's client", 'centrifuge', '5.7.4', 'Centrifuge'],
  ['Replicache', 'replicache', '15.3.0', 'Replicache'],
];

const sizeOfTexts = (texts) => {
  const { minified, gzipped } = sizeOf(Array.from(texts, (code) => ({ code })));
  return { minified, gzipped };
};

export async function measureRooms() {
  const browser = await chromium.launch({
    executablePath: findChromium(),
    args: ['--no-sandbox', '--disable-background-networking', '--disable-component-update'],
  });
  const rooms = await startRoomServer(INSTALLED);
  try {
    const files = await firstRecordSite(INSTALLED, 'bus');
    const { requests } = await measureFirstRecord(browser, files, { rooms });
    const whole = WHOLE_PAGES.map(async ([page, name, what]) => ({
      name,
      what,
      promisedKiB: WHOLE_PAGE_KIB[page],
      ...sizeOfTexts((await firstRecordSite(INSTALLED, page)).values()),
    }));
    return [
      ...(await Promise.all(whole)),
      {
        name: "`openBus({ upstream: '/bus' })`",
        what: 'until the first message. The code of the broker follows when the page is idle',
        promisedKiB: FIRST_MESSAGE_KIB.bus,
        ...sizeOfTexts(requests.map(({ path }) => files.get(path))),
      },
    ];
  } finally {
    await Promise.all([browser.close(), rooms.stop()]);
  }
}

export function installPeers() {
  mkdirSync(PEERS_FOLDER, { recursive: true });
  writeFileSync(join(PEERS_FOLDER, 'package.json'), '{ "private": true }\n');
  const packages = PEERS.map(([, name, version]) => `${name}@${version}`);
  const flags = ['--no-audit', '--no-fund', '--ignore-scripts'];
  execFileSync('npm', ['install', '--prefix', PEERS_FOLDER, ...flags, ...packages], {
    stdio: 'inherit',
  });
}

/** Returns the last measurement if the packages are not installed. */
export async function measurePeers() {
  if (!existsSync(join(PEERS_FOLDER, 'package-lock.json')))
    return JSON.parse(readFileSync(PEERS_RECORD, 'utf8'));
  const rows = [];
  for (const [name, from, version, used] of PEERS) {
    const files = await bundleSite(PEERS_FOLDER, `export { ${used} } from '${from}';`);
    rows.push({ name, what: `\`${used}\` of ${from} ${version}`, ...sizeOfTexts(files.values()) });
  }
  writeFileSync(PEERS_RECORD, `${JSON.stringify(rows, undefined, 2)}\n`);
  return rows;
}
