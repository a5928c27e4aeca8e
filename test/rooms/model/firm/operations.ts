/** The table of what happens in a firm. Each entry returns what it has done, or undefined if it has found nothing to do. */
import type { RoomWrite } from '@odradek/rooms';
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { TROUBLES, beginTrouble } from '../troubles.ts';
import { complete, customers, orders, visits } from './app.ts';
import { changeByPage, changeByServer } from './changes.ts';
import type { Device } from './device.ts';
import { erase, type Change, type Question } from './model.ts';
import { questionOf } from './questions.ts';
import { expectCleanStorage, predicted, watchRenders } from './readers.ts';
import { NAMES, type Site } from './site.ts';

export interface Step {
  readonly site: Site;
  readonly device: Device;
  readonly random: SeededRandom;
  readonly id: number;
}

const BURST_MAX = 10;
/** No step has so high a number. */
export const SPARE_IDS = 100;
const SERVER = { id: 'server', isOffice: true };

/** The table and the new value, for a change that is a `publish`. */
function publishingOf(change: Change, ofOrders = orders): readonly [never, never] {
  const to = change.type === 'customer' ? customers : change.type === 'visit' ? visits : ofOrders;
  return [
    to as never,
    { key: change.key, value: 'value' in change ? change.value : null } as never,
  ];
}

/** Nothing waits for the pages between these writes. Some are in a user's name, so that an erasure has rows to take. */
export async function burst(
  { site, random, id }: Step,
  count = 1 + random.below(BURST_MAX - 1),
): Promise<Change[]> {
  const changes: Change[] = [];
  for (let left = count; left > 0; left--) {
    const change = changeByServer(random, id * BURST_MAX + left, site.firm);
    const { key, type } = change;
    const hasAuthor = type !== 'set' && type !== 'complete' && random.happens(0.6);
    const by = { ...SERVER, ...(hasAuthor && { id: random.pick(NAMES) }) };
    if (!site.apply(change, by)) continue;
    const { room, world } = site;
    const options = hasAuthor ? { author: by.id } : {};
    const [to, message] = publishingOf(change);
    changes.push(change);
    await world.result<unknown>(
      type === 'complete'
        ? room.mutate(complete, { key, part: change.part }, { user: SERVER })
        : type === 'update'
          ? room.update(orders, key, change.fields, options)
          : room.publish(to, Object.assign(options, message)),
    );
  }
  return changes;
}

function write({ room, orders: to }: Device, change: Change): Promise<RoomWrite> {
  const { key } = change;
  if (change.type === 'complete') return room.mutate(complete, { key, part: change.part });
  if (change.type === 'update') return room.update(to, key, change.fields);
  return room.publish(...publishingOf(change, to));
}

/** A part's key is unlike those of the other tables. */
const keysOf = (change: Change): string[] =>
  change.type === 'complete' ? [change.key, change.part] : [change.key];

/**
 * Whether the write of a page that has missed a restore depends on a lost version, or may come to depend on a row that it does not
 * name. The server may refuse it as `Superseded` (docs/reference/rooms-page.md#writes-that-depend-on-others).
 */
function mayBeSuperseded(device: Device, change: Change): boolean {
  const { lostKeys } = device;
  const isDeletion = change.type === 'delete' || ('value' in change && change.value === null);
  if (lostKeys.size === 0) return false;
  // The tab names also the rows to which the deleted one refers.
  if (isDeletion) return true;
  if (keysOf(change).some((key) => lostKeys.has(key))) return true;
  if (change.type === 'visit') return lostKeys.has(change.value!.order);
  if (change.type !== 'complete') return false;
  // A prediction that refuses does not read the part.
  const isOpen = predicted(device, device.copy).orders.get(change.key)?.state === 'open';
  return !isOpen || !device.copy.used.has(change.part);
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

/** The first query stays open. */
function closeQuery({ device, random }: Step): Question | undefined {
  if (!device.isOnline || device.queries.length < 2) return undefined;
  const [open] = device.queries.splice(1 + random.below(device.queries.length - 1), 1);
  open!.close();
  device.closed.push(open!.question);
  return open!.question;
}

function reopen({ device }: Step): Question | undefined {
  const question = device.closed.pop();
  if (question) device.open(question);
  return question;
}

type Operation = readonly [weight: number, run: (step: Step) => unknown];

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'writes of the server': [6, burst],
  'write of a page': [
    12,
    async ({ site, device, random, id }) => {
      const isKnown = device.isOnline || device.queries.every(({ isCurrent }) => isCurrent);
      const change = changeByPage(random, id * BURST_MAX, device.shown());
      if (!change || !isKnown) return undefined;
      if (device.isEarlier && ['complete', 'visit'].includes(change.type)) return undefined;
      if (device.isInDoubt || mayBeSuperseded(device, change)) return undefined;
      device.outbox.push({ id, change });
      site.send();
      void (await site.world.result(write(device, change))).settled().then((outcome) => {
        site.outcomes.product.set(id, outcome.state === 'sent');
        if (outcome.state !== 'sent' && outcome.reason.includes('a new row has its key'))
          site.refusedForReuse.add(id);
      });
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
  'closed query': [3, closeQuery],
  'reopened query': [2, reopen],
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
  offline: [
    3,
    async (step) => {
      if (!setOnline(step, false)) return undefined;
      await step.site.settle();
      return [step.random.happens(0.6) && (await OPERATIONS['write of a page']![1](step))];
    },
  ],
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
  erasure: [
    2,
    async ({ site, device, random }) => {
      const user = random.pick(NAMES);
      const decide = ({ author }: { author: string | null }) =>
        author === user ? 'erase' : 'keep';
      const keys = erase(site.firm, user);
      if (keys.length > 0) site.devices[NAMES.indexOf(user)]!.wasErased = true;
      site.show();
      const rows = {
        orders: decide,
        'orders/customers': decide,
        'orders/visits': decide,
        'orders/parts': 'keep',
        'orders/audit': 'keep',
      } as const;
      await site.world.result(site.server.eraseAuthor(user, { rows }));
      if (device.isOnline) await expectCleanStorage(site, device);
      return keys.length > 0 ? [user, keys] : undefined;
    },
  ],
  restore: [
    2,
    async (step) => {
      const { site, random, id } = step;
      const restore = await site.backUp();
      const lost = await burst(step);
      await site.settle();
      const closed = random.happens(0.4) && closeQuery(step);
      if (closed) await site.settle();
      const isAway = random.happens(0.5) && setOnline(step, false);
      if (isAway) step.device.lostKeys = new Set(lost.flatMap(keysOf));
      await restore();
      // These may get the offsets of the lost writes.
      const later = random.happens(0.5) && (await burst({ ...step, id: id + SPARE_IDS }));
      if (!closed) return { lost, isAway, later };
      await site.settle();
      setOnline(step, false);
      await site.settle();
      return { lost, isAway, later, reopened: reopen(step) };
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
