/** What must hold when the device has had the time for everything. */
import { deepStrictEqual, ok } from 'node:assert';
import {
  problemsOfRowSets,
  storedCopies,
  storedRecords,
} from '../../../../packages/simulator/src/testing/stored-rows.ts';
import { featuresOf } from '../refinements.ts';
import { KEYS, RICH_INDEXES, answerTo, compare, matches, windowOf } from './history.ts';
import type { Job, Row } from './history.ts';
import type { Site } from './site.ts';
import type { Open } from './tab.ts';

const QUIET_MS = 1500;
/** By then a device has tried a storage again that was full. */
const RETRY_MS = 40_000;
/** A server tells a page at most this often that it should check its stored answers. */
const NOTICE_MS = 5000;
/** A copy costs so much of the budget besides its rows. */
const COPY_BYTES = 8192;

const describe = ({ kind, question, limit }: Open): string =>
  `${kind} ${JSON.stringify(question)} up to ${limit}`;

/** Offline, the device first has to notice that. Online, it checks its stored answers one after the other. */
async function waitForQuiet(site: Site): Promise<void> {
  const { device, world } = site;
  device.bytesUntilCut = Infinity;
  const requests = (): number => device.sent.filter(({ type }) => type !== 'ping').length;
  for (let before = -1; before !== requests() || device.delayed > 0;) {
    await site.flush();
    before = requests();
    await world.wait(QUIET_MS);
  }
}

async function storedRows(site: Site): Promise<Row[]> {
  const records = await storedRecords(site.device.disk);
  return records.flatMap(({ key, value }): Row[] => {
    const name = /k[\da-f]$/.exec(key)?.[0];
    return name ? [[name, JSON.parse(Buffer.from(value).toString()) as Job]] : [];
  });
}

function expectPresentState(site: Site, open: Open): void {
  const all = answerTo(open.question, site.history.present);
  const { isReady, isComplete, rows, hasMore, count } = open.shown();
  const { kind, limit, question, previous } = open;
  if (previous) {
    const right = windowOf(question, site.history.present, limit, previous.limit);
    deepStrictEqual({ question, ...previous.whole() }, { question, ...right });
  }
  deepStrictEqual(
    { subject: describe(open), isReady, isComplete, rows, hasMore, count },
    {
      subject: describe(open),
      isReady: true,
      isComplete: true,
      rows: limit > 0 ? all.slice(0, limit) : undefined,
      hasMore: kind === 'query' ? all.length > limit : undefined,
      count: kind === 'count' ? all.length : undefined,
    },
  );
  site.add('exact answers');
  const fields = RICH_INDEXES[question.index as keyof typeof RICH_INDEXES];
  if (all.length > 0) for (const it of featuresOf(question, fields)) site.add(it);
}

/** A stored row that has not changed on the server must be found. Others may be disproved by a later answer. */
function expectStoredRows(site: Site, open: Open, stored: readonly Row[]): void {
  const { isReady, rows } = open.shown();
  const { question, limit, kind } = open;
  const { history, changes } = site;
  const isPlain = kind === 'rows' && site.layout === 'topic';
  // A first load that was cut is not ready.
  if (!rows || !isReady || isPlain) return;
  for (const [key, job] of stored) {
    const since = history.find(key, 0, (it) => it?.version === job.version) ?? 0;
    const hasChanged = history.find(key, since, (it) => it?.version !== job.version) !== undefined;
    const edge = rows[limit - 1];
    if (hasChanged || changes.some((it) => it.key === key) || !matches(question, key, job))
      continue;
    if (edge && compare(question, [key, job], edge) > 0) continue;
    ok(new Map(rows).has(key), `${describe(open)} lacks the stored row ${key}`);
    site.add('stored rows found');
  }
}

export async function rest(site: Site): Promise<void> {
  const { device, history, tabs, saved, copyBytes } = site;
  await waitForQuiet(site);
  const isHidden = ([, { group }]: Row): boolean => group === history.hiddenGroup;
  if (device.isOnline && (await storedRows(site)).some(isHidden)) {
    await site.world.wait(site.mayEvict ? RETRY_MS : NOTICE_MS);
    await waitForQuiet(site);
  }
  await site.judge();
  const stores = tabs.flatMap((tab) => tab.stores);
  const stored = await storedRows(site);
  const copies = await storedCopies(device.disk);
  deepStrictEqual(await problemsOfRowSets(device.disk), []);
  if (device.isOnline) site.mayBeAhead = false;
  if (!device.isFull && !site.mayBeAhead)
    for (const { known } of tabs) saved.learn(known.queries).learn(known.rows);
  const keys = stored.map(([key]) => key);
  const hasDraft = copies.some(({ kind }) => kind.startsWith('draft'));
  if (!hasDraft) deepStrictEqual(keys, [...new Set(keys)], `rows are stored twice: ${keys}`);
  // Each store may use two windows in each of its directions, and all share a head.
  const inUse = stores.reduce((sum, { previous }) => sum + (previous ? 4 : 2), 1);
  const allowed = Math.max((copyBytes ?? Infinity) / COPY_BYTES, inUse);
  // A draft has a head of its own, but belongs to its copy.
  const { length } = copies.filter(({ kind }) => !kind.startsWith('draft'));
  if (device.isOnline) ok(length <= allowed, `${length} copies exceed the budget`);
  if (!device.isOnline) {
    for (const open of hasDraft || site.mayEvict ? [] : stores)
      expectStoredRows(site, open, stored);
    return;
  }
  site.changes = [];
  site.isAtRest = true;
  for (const open of stores) expectPresentState(site, open);
  site.isAtRest = false;
  for (const [key, { group }] of stored)
    ok(group !== history.hiddenGroup, `the hidden row ${key} is still stored`);
  if (!device.isFull && stores.some(({ kind }) => kind === 'kept' || kind === 'rows'))
    for (const key of site.mayEvict ? [] : KEYS) saved.storable.raise(key, history.now);
}
