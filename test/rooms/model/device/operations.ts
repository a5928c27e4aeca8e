/** The table of what happens to a device. Each entry returns what it has done, or undefined if it has found nothing to do. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { refinementsOf, someOf, type Material } from '../refinements.ts';
import { GROUPS, KEYS, type Change, type Filter, type Job, type Question } from './history.ts';
import { rest } from './rest.ts';
import type { Site } from './site.ts';
import type { Open, Tab } from './tab.ts';

export interface Step {
  readonly site: Site;
  readonly tab: Tab;
  readonly random: SeededRandom;
}

const N_MAX = 8;
const STORES_MAX = 5;

function filterOf(random: SeededRandom): Filter {
  const gte = random.below(N_MAX);
  const n = { gte, lt: gte + 2 + random.below(4) };
  return random.pick<Filter>([
    { index: 'byN' },
    { index: 'byN', where: { n } },
    { index: 'byN', where: { n: { gte } } },
    { index: 'byGroup', where: { group: random.pick(GROUPS) } },
    { index: 'byGroup', where: { group: random.pick(GROUPS), n } },
    { index: 'byGroup', where: { group: { in: random.shuffled(GROUPS).slice(1) } } },
    { key: random.pick(KEYS) },
    { key: { in: random.shuffled(KEYS).slice(0, 4) } },
    { key: { gte: random.pick(KEYS) } },
  ]);
}

const TAGS = ['x', 'y', 'z'];
const OWNERS = ['bob', 'eve'];

/** The fields that only a rich run has (site.ts). */
const richFieldsOf = (random: SeededRandom): Pick<Job, 'tags' | 'owner'> => ({
  ...(random.happens(0.9) && { tags: someOf(random, TAGS) }),
  ...(random.happens(0.7) && { owner: { name: random.pick(OWNERS) } }),
});

const materialOf = (random: SeededRandom): Material => ({
  fields: { group: GROUPS, n: [1, 3, 4, 6], 'owner.name': OWNERS },
  lists: { tags: TAGS },
  row: () => ({
    key: random.pick(KEYS),
    value: { group: random.pick(GROUPS), n: random.below(N_MAX), ...richFieldsOf(random) },
  }),
});

function richFilterOf(random: SeededRandom): Filter {
  const tags = random.pick([
    random.pick(TAGS),
    { in: TAGS.slice(1) },
    { in: someOf(random, TAGS) },
  ]);
  const group = { in: random.shuffled(GROUPS).slice(1) };
  const n = { gte: random.below(N_MAX) };
  const rich = random.pick<Filter>([
    { index: 'byTag', where: { tags } },
    { index: 'byTag', where: { tags, n } },
    { index: 'byGroup', where: { group }, orderBy: 'n' },
    { index: 'byGroup', where: { group, n }, orderBy: 'n' },
    { index: 'byOwner', where: { group } },
    { index: 'byOwner', where: { group }, orderBy: 'owner.name' },
    {},
  ]);
  const refinements = refinementsOf(random, materialOf(random));
  return { ...(random.happens(0.5) ? rich : filterOf(random)), ...refinements };
}

/** Often it is an earlier one, whose answer may be stored. */
function questionOf({ site, random }: Step): Question {
  if (site.asked.length > 2 && random.happens(0.6)) return random.pick(site.asked);
  const order = random.pick(['asc', 'desc'] as const);
  const filter = site.isRich ? richFilterOf(random) : filterOf(random);
  site.asked.push({ ...filter, order, limit: random.pick([1, 2, 4, 20, 20]) });
  return site.asked.at(-1)!;
}

const jobOf = ({ site, random }: Step): Job => ({
  version: site.nextVersion(),
  group: random.pick(GROUPS),
  n: random.below(N_MAX),
  ...(site.isRich && richFieldsOf(random)),
});

export async function writeOnServer(step: Step, count = 1 + step.random.below(4)): Promise<string> {
  const { site, random } = step;
  const written: unknown[] = [];
  for (const key of random.shuffled(KEYS).slice(0, count)) {
    const value = random.happens(0.25) ? null : jobOf(step);
    const author = random.pick(['bob', 'eve']);
    written.push([key, value]);
    await site.world.result(site.room.publish(site.jobs, { key, value, author }));
  }
  return JSON.stringify(written).replaceAll('"', '');
}

async function writeOnDevice(step: Step): Promise<Change> {
  const { site, tab, random } = step;
  const { jobs, move, world } = site;
  const shown = tab.stores.flatMap((it) => it.shown().rows ?? []).map(([key]) => key);
  const key = random.pick(shown.length > 0 && random.happens(0.6) ? shown : KEYS);
  const job = jobOf(step);
  const fields = { version: job.version, n: job.n, ...(job.tags && { tags: job.tags }) };
  const change = random.pick<Change>([
    { type: 'set', key, job },
    { type: 'update', key, fields },
    { type: 'move', key, fields: { version: job.version, n: job.n } },
    { type: 'delete', key },
  ]);
  site.changes.push(change);
  site.sinceBackup.push(change);
  site.ownVersions.add(job.version);
  site.lines.push(`  ${JSON.stringify(change)}`);
  await world.result<unknown>(
    change.type === 'move'
      ? tab.room.mutate(move, { key, ...change.fields })
      : change.type === 'update'
        ? tab.room.update(jobs, key, fields)
        : tab.room.publish(jobs, { key, value: change.type === 'set' ? job : null }),
  );
  return change;
}

function open(step: Step, how: () => Open | undefined): Question | undefined {
  if (step.tab.stores.length >= STORES_MAX) step.tab.stores[0]!.close();
  return how()?.question;
}

function openQuery(step: Step): Question | undefined {
  return open(step, () => step.tab.openQuery(questionOf(step)));
}

/** The leading tab ends, and stores nothing more. With `isReload`, all tabs do, and a new one opens some of their queries. */
async function crash({ site, random }: Step, isReload: boolean): Promise<true> {
  const { device, tabs } = site;
  const stores = tabs.flatMap((tab) => tab.stores);
  device.crash();
  device.transactionsLeft = Infinity;
  await site.judge();
  for (const tab of isReload ? tabs.splice(0) : []) {
    for (const it of [...tab.stores]) it.close();
    tab.room.leave();
  }
  site.mayBeAhead = !isReload;
  for (const { kind, question } of isReload && site.addTab() ? stores : []) {
    if (random.happens(0.3)) continue;
    if (kind === 'query') tabs[0]!.openQuery(question);
    else if (kind === 'count') tabs[0]!.openCount(question);
    else if (kind === 'rows') tabs[0]!.openRows();
  }
  await site.lead();
  return true;
}

async function preload(step: Step): Promise<Question> {
  const { room, jobs, world, history, beginnings } = step.site;
  // The judge tells preloaded rows by their snapshot, which a query with a start does not hand on.
  const { start: _, ...question } = questionOf(step);
  const user = { id: 'ann', hiddenGroup: history.hiddenGroup };
  const preloaded = await world.result(room.preload(jobs, { user, query: question as never }));
  beginnings.push({ question, preloaded });
  return question;
}

function openPreloaded(step: Step): unknown {
  const { question, preloaded } = step.site.beginnings.shift() ?? {};
  return question && open(step, () => step.tab.openQuery(question, preloaded));
}

function setOnline({ site: { device } }: Step, isOnline: boolean): true | undefined {
  if (device.isOnline === isOnline) return undefined;
  device.setOffline(!isOnline);
  return true;
}

/** The history can place such an event only among writes that are finished. */
async function betweenWrites({ site }: Step, event: () => Promise<unknown>): Promise<true> {
  await site.flush();
  await site.jump(event);
  return true;
}

type Operation = readonly [weight: number, run: (step: Step) => unknown];

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'writes of the server': [14, (step) => writeOnServer(step)],
  'write of the device': [8, writeOnDevice],
  query: [18, openQuery],
  'short visit': [
    10,
    async (step) => {
      const { site, tab, random } = step;
      const list = random.happens(0.2) ? tab.openRows() : tab.openQuery(questionOf(step));
      if (list === undefined) return undefined;
      await site.world.wait(200);
      const written = random.happens(0.5) && (await writeOnServer(step));
      await site.world.wait(20);
      list.close();
      await site.world.wait(1001);
      return [list.question, written, await writeOnServer(step)];
    },
  ],
  'all closed': [
    5,
    async (step) => {
      for (const it of step.site.tabs.flatMap((tab) => tab.stores)) it.close();
      await step.site.world.wait(1001);
      return { isOffline: step.random.happens(0.5) && setOnline(step, false) };
    },
  ],
  count: [
    5,
    (step) => {
      const { order: _, limit: __, ...filter } = questionOf(step);
      return open(step, () => step.tab.openCount(filter));
    },
  ],
  'all rows': [3, (step) => open(step, () => step.tab.openRows())],
  keepOffline: [1, (step) => open(step, () => step.tab.keepOffline())],
  'other keys': [
    4,
    ({ tab, random }) => {
      const before = tab.stores.find((it) => it.loadMore && Object(it.question.key).in);
      const keys = (before?.question.key as { in: string[] } | undefined)?.in ?? [];
      const key = { in: [...new Set([...keys.slice(-4), random.pick(KEYS)])] };
      const after = tab.openQuery({ key, limit: 20 });
      if (after) before?.close();
      return after?.question;
    },
  ],
  close: [
    8,
    ({ tab, random }) => {
      const closed = random.shuffled(tab.stores).slice(0, 1 + random.below(3));
      for (const it of closed) it.close();
      return closed.length > 0 ? closed.map((it) => [it.kind, it.question]) : undefined;
    },
  ],
  loadMore: [
    4,
    ({ tab, random }) => {
      const list = random.shuffled(tab.stores).find((it) => it.loadMore);
      const more = 1 + random.below(3);
      if (list === undefined) return undefined;
      list.limit += more;
      list.loadMore!(more);
      return [list.question, list.limit];
    },
  ],
  preload: [2, preload],
  'preloaded query': [3, openPreloaded],
  offline: [4, (step) => setOnline(step, false)],
  online: [8, (step) => setOnline(step, true)],
  rest: [7, ({ site }) => rest(site).then(() => true)],
  reload: [4, (step) => crash(step, true)],
  'other leading tab': [2, (step) => crash(step, false)],
  'second tab': [2, ({ site }) => (site.tabs.length < 2 ? !!site.addTab() : undefined)],
  'crash between transactions': [
    2,
    async (step) => {
      const { site, random } = step;
      await site.flush();
      site.device.transactionsLeft = random.below(6);
      const done = [openQuery(step), await writeOnServer(step)];
      await site.world.wait(random.pick([50, 1500]));
      if (random.happens(0.5)) setOnline(step, false);
      await crash(step, random.happens(0.7));
      return done;
    },
  ],
  'cut connection': [3, ({ site, random }) => (site.device.bytesUntilCut = random.below(1500))],
  'speed of the connection': [
    3,
    ({ site, random }) => (site.device.packetMs = random.pick([0, 0, 5, 100])),
  ],
  'speed of the storage': [
    3,
    ({ site, random }) => (site.device.transactionMs = random.pick([0, 0, 3, 60])),
  ],
  'full storage': [
    3,
    ({ site: { device, mayEvict } }) => (mayEvict ? (device.isFull = !device.isFull) : undefined),
  ],
  recheck: [
    4,
    (step) => {
      const { site, random } = step;
      if (!site.hasView) return undefined;
      const group = random.pick([...GROUPS, 'none']);
      return betweenWrites(step, async () => {
        site.history.hiddenGroup = group;
        await site.world.result(site.server.recheck({ user: 'ann' }));
      }).then(() => group);
    },
  ],
  erasure: [
    1,
    (step) => {
      const { world, server, jobs } = step.site;
      const rows = {
        [jobs.name]: ({ author }: { author: unknown }) => (author === 'eve' ? 'erase' : 'keep'),
      };
      return betweenWrites(step, () => world.result(server.eraseAuthor('eve', { rows } as never)));
    },
  ],
  'deletion of the room': [
    1,
    async (step) => {
      const { world, room } = step.site;
      if (step.random.happens(0.5)) return undefined;
      await betweenWrites(step, () => world.result(room.delete()));
      step.site.noteDeletion();
      return writeOnServer(step, 8);
    },
  ],
  'backup or restore': [
    2,
    async (step) => {
      const { site } = step;
      const { restore, device } = site;
      const { isOnline } = device;
      await site.flush();
      setOnline(step, false);
      site.restore = undefined;
      if (restore) await site.world.wait(site.restoreMs);
      if (restore) await site.jump(restore, true);
      else await site.backUp();
      const written = restore && (await writeOnServer(step));
      // The page gets preloaded rows before it has heard of the restore.
      const isPreloaded = restore && step.random.happens(0.6);
      const question = isPreloaded ? (await preload(step)) && openPreloaded(step) : undefined;
      if (question) await site.world.wait(step.random.pick([0, 30, 1200]));
      setOnline(step, isOnline);
      return written ? [`restore, ${written}`, question] : 'backup';
    },
  ],
};

export const RICH_OPERATIONS: Readonly<Record<string, Operation>> = {
  ...OPERATIONS,
  loadPrevious: [
    8,
    ({ tab, random }) => {
      const list = random.shuffled(tab.stores).find((it) => it.previous);
      list?.previous!.load(1 + random.below(3));
      return list && [list.question, list.previous!.limit];
    },
  ],
};
