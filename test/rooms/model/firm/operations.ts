/** The table of what happens in a firm. Each entry returns what it has done, or undefined if it has found nothing to do. */
import type { RoomWrite } from '@odradek/rooms';
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { refinementsOf, someOf, type Material } from '../refinements.ts';
import { TROUBLES, beginTrouble } from '../troubles.ts';
import { complete, orders } from './app.ts';
import type { Device } from './device.ts';
import { keyOf, memoOf, noteOf, priceOf } from './model.ts';
import type { Change, Order, Question } from './model.ts';
import { expectCleanStorage, watchRenders } from './readers.ts';
import { NAMES, type Site } from './site.ts';

export interface Step {
  readonly site: Site;
  readonly device: Device;
  readonly random: SeededRandom;
  readonly id: number;
}

const KEYS = 24;
const BURST_MAX = 10;
const SERVER = { id: 'server', isOffice: true };

const STATES = ['open', 'done'];
const ITEMS = ['a', 'b', 'c'];
const RANKS = [1, 2, 3];

const materialOf = (random: SeededRandom): Material => ({
  fields: {
    state: STATES,
    due: [-3, -1, 0, 2, 4],
    price: [50, 200, 500],
    'site.city': ITEMS,
    'site.floor': RANKS,
    'client.rank': RANKS,
    'costs[].centre': ITEMS,
  },
  lists: { labels: ITEMS, flags: ITEMS },
  row: () => ({ key: keyOf(random.below(KEYS)), value: orderOf(random, random.below(600)) }),
});

export function questionOf(random: SeededRandom): Question {
  const due = (): number => random.below(9) - 4;
  const key = (): string => keyOf(random.below(KEYS));
  const state = random.pick(['open', 'open', 'done']);
  const items = random.pick([random.pick(ITEMS), { in: someOf(random, ITEMS) }, { in: ITEMS }]);
  const states = { in: STATES };
  const filter = random.pick<Partial<Question>>([
    { index: 'byState', where: { state } },
    { index: 'byState', where: { state, due: { gte: due(), lt: due() + 4 } } },
    { index: 'byState', where: { state, due: due() } },
    { index: 'byState' },
    { index: 'byTechnician', where: { technician: { in: random.shuffled(NAMES).slice(2) } } },
    { index: 'byPrice', where: { price: { gt: random.below(200) } } },
    { index: 'byPrice' },
    { index: 'byState', where: { state: states, due: { gte: due() } }, orderBy: 'due' },
    { index: 'byStateAndPrice', where: { state: states }, orderBy: 'price' },
    { index: 'byLabel', where: { labels: items } },
    { index: 'byLabel', where: { labels: items, state: states }, orderBy: 'price' },
    { index: 'byLabel', where: { labels: items, state, price: { lt: random.below(600) } } },
    { index: 'byFlag', where: { state: random.pick([state, states]), flags: items } },
    { index: 'byCentre', where: { 'costs.centre': items } },
    { index: 'bySite', where: { 'site.city': items } },
    { index: 'bySite', where: { 'site.city': items }, orderBy: 'client.rank' },
    {
      index: 'bySite',
      where: { 'site.city': items, 'client.rank': { in: RANKS.slice(1) } },
      orderBy: 'site.floor',
    },
    {},
    { key: key() },
    { key: { in: [key(), key(), key(), key()] } },
    { key: { lte: key() } },
  ]);
  return {
    ...(refinementsOf(random, materialOf(random)) as Partial<Question>),
    ...filter,
    order: random.pick(['asc', 'desc'] as const),
    limit: random.pick([1, 2, 3, 20]),
  };
}

function orderOf(random: SeededRandom, id: number): Order {
  const hidden = Object.entries({
    price: priceOf(id),
    flags: [...someOf(random, ITEMS), memoOf(id)],
    costs: someOf(random, ITEMS).map((centre) => ({ centre })),
    client: { rank: random.pick(RANKS), memo: memoOf(id) },
  });
  const floor = random.happens(0.7) && { floor: random.pick(RANKS) };
  return {
    state: random.pick(['open', 'open', 'done'] as const),
    due: random.below(9) - 4,
    technician: random.pick(NAMES.slice(1)),
    note: noteOf(id),
    ...(random.happens(0.9) && { labels: someOf(random, ITEMS) }),
    ...(random.happens(0.8) && { site: { city: random.pick(ITEMS), ...floor } }),
    ...(random.happens(0.7) && Object.fromEntries(hidden.filter(() => random.happens(0.8)))),
  };
}

function changeOf(random: SeededRandom, id: number, key: string, type: Change['type']): Change {
  const value = orderOf(random, id);
  if (type === 'set') return { type, key, value };
  if (type === 'update')
    return { type, key, fields: Object.fromEntries([random.pick(Object.entries(value))]) };
  return type === 'delete' ? { type, key } : { type, key, part: random.pick(['bolt', 'nut']) };
}

const TYPES = ['set', 'update', 'update', 'update', 'delete', 'complete', 'complete'] as const;

/** Nothing waits for the pages between these writes. */
async function burst({ site, random, id }: Step): Promise<Change[]> {
  const changes: Change[] = [];
  for (let left = 1 + random.below(BURST_MAX - 1); left > 0; left--) {
    const key = keyOf(random.below(KEYS));
    const type = site.firm.orders.has(key) ? random.pick(TYPES) : 'set';
    const change = changeOf(random, id * BURST_MAX + left, key, type);
    if (!site.apply(change, SERVER)) continue;
    const { room, world } = site;
    changes.push(change);
    await world.result<unknown>(
      change.type === 'complete'
        ? room.mutate(complete, { key, part: change.part }, { user: SERVER })
        : change.type === 'update'
          ? room.update(orders, key, change.fields)
          : room.publish(orders, { key, value: change.type === 'set' ? change.value : null }),
    );
  }
  return changes;
}

function write({ room, orders: to }: Device, change: Change): Promise<RoomWrite> {
  const { key } = change;
  if (change.type === 'complete') return room.mutate(complete, { key, part: change.part });
  if (change.type === 'update') return room.update(to, key, change.fields);
  return room.publish(to, { key, value: change.type === 'set' ? change.value : null });
}

function setOnline({ site, device }: Step, isOnline: boolean): true | undefined {
  if (device.isOnline === isOnline) return undefined;
  device.isOnline = isOnline;
  device.page.setOffline(!isOnline);
  site.send();
  return true;
}

async function changeRole(site: Site, device: Device): Promise<Device['person'] | undefined> {
  const { person } = device;
  if (device === site.devices[0]) return undefined;
  person.isOffice = !person.isOffice;
  site.show();
  await site.world.result(site.server.recheck({ user: person.id }));
  return person;
}

type Operation = readonly [weight: number, run: (step: Step) => unknown];

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'writes of the server': [6, burst],
  'write of a page': [
    12,
    async ({ site, device, random, id }) => {
      const isKnown = device.isOnline || device.queries.every(({ isCurrent }) => isCurrent);
      const [key] = random.shuffled([...device.shown().keys()]);
      const type = random.pick(TYPES);
      if (!key || !isKnown || (device.isEarlier && type === 'complete')) return undefined;
      const change = changeOf(random, id * BURST_MAX, key, type);
      device.outbox.push({ id, change });
      site.send();
      void (await site.world.result(write(device, change)))
        .settled()
        .then(({ state }) => site.outcomes.product.set(id, state === 'sent'));
      return change;
    },
  ],
  'new query': [
    8,
    async (step) => {
      if (step.device.isEarlier) return undefined;
      const question = questionOf(step.random);
      step.device.open(question);
      return [question, step.random.happens(0.3) && (await burst(step))];
    },
  ],
  'closed query': [
    3,
    ({ device }) => {
      const open = device.isOnline ? device.queries.shift() : undefined;
      open?.close();
      return open?.question;
    },
  ],
  'more rows': [
    3,
    ({ device, random }) => {
      const [open] = random.shuffled(device.queries);
      if (open === undefined) return undefined;
      const more = 1 + random.below(4);
      open.rows.loadMore(more);
      [open.limit, open.isCurrent] = [open.limit + more, false];
      return [open.question, more];
    },
  ],
  'previous rows': [
    3,
    ({ device, random }) => {
      const open = random.shuffled(device.queries).find(({ question }) => question.start);
      if (open === undefined) return undefined;
      const more = 1 + random.below(4);
      open.rows.loadPrevious(more);
      open.previous += more;
      open.isCurrent = false;
      return [open.question, more];
    },
  ],
  offline: [3, (step) => setOnline(step, false)],
  online: [5, (step) => setOnline(step, true) && expectCleanStorage(step.site, step.device)],
  reload: [
    3,
    async ({ site, device }) => {
      await device.load();
      watchRenders(site, device);
      return true;
    },
  ],
  'other role': [
    3,
    async ({ site, device }) => {
      const person = await changeRole(site, device);
      if (person && device.isOnline) await expectCleanStorage(site, device);
      return person;
    },
  ],
  'cut connection': [3, ({ device, random }) => (device.bytesUntilCut = random.below(3000))],
  kill: [
    1,
    async ({ site: { world }, random }) => {
      const server = random.pick(world.servers);
      const node = world.gateways.length > 0 ? server : world.brokers[0]!;
      const isLost = random.happens(0.3);
      if (isLost) server.store.lose();
      node.kill();
      node.start();
      await world.until(() => world.brokers[0]!.isUp && server.isReady);
      return { machine: server.machine, isLost };
    },
  ],
};

/** No frame may have what is written after a recheck and hidden by it, even if the room's owner has slept through it. */
async function inTrouble(step: Step, name: string): Promise<unknown> {
  const { site, device, random } = step;
  // Queries that move to another server catch up one by one, as after a lost connection.
  for (const each of site.devices) each.isCutOff = true;
  const trouble = await beginTrouble(
    site.world,
    site.devices.map(({ page }) => page),
    random,
    { name },
  );
  site.serverIndex = trouble.spared;
  const isWrite = random.happens(0.5) || device === site.devices[0];
  const done = isWrite
    ? await OPERATIONS['write of a page']![1](step)
    : [await changeRole(site, device), await burst(step)];
  await trouble.end();
  // A page is told of a long wait.
  for (const { errors } of site.devices.map(({ page }) => page))
    errors.push(...errors.splice(0).filter(({ errorName }) => errorName !== 'ClusterUnavailable'));
  if (!isWrite && device.isOnline) await expectCleanStorage(site, device);
  return [trouble.machine, done];
}

/** For servers that share the partitions. Here a server that dies takes the place of one that is killed. */
export const SHARED_OPERATIONS: Readonly<Record<string, Operation>> = Object.fromEntries([
  ...Object.entries(OPERATIONS).filter(([name]) => name !== 'kill'),
  ...Object.keys(TROUBLES).map((name): [string, Operation] => [
    `a server ${name}`,
    [2, (step) => inTrouble(step, name)],
  ]),
]);
