/** The table of what happens to an app and its users. Each entry returns what it has done, or undefined if it has found nothing to do. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { ROOM, remarksOf } from './app.ts';
import { CHANGES } from './changes.ts';
import type { Device } from './device.ts';
import {
  ROLES,
  keyOf,
  nameOf,
  outputOf,
  secretsIn,
  textOf,
  versionOf,
  visibleFields,
} from './model.ts';
import type { Field, Person, Question, Row, Value } from './model.ts';
import { expectEqual } from './readers.ts';
import type { Site } from './site.ts';

export interface Step {
  readonly site: Site;
  readonly device: Device;
  readonly random: SeededRandom;
  readonly id: number;
}

type Operation = readonly [weight: number, run: (step: Step) => unknown];

const KEYS = 12;
const REMARKS = 10;
const TEXTS_PER_STEP = 1000;
/** Their order differs from that in lower case. */
const LETTERS = ['a', 'B', 'd', 'E'];
/** Together with the last number, their rechecks exceed what a server keeps of them. */
const OTHER_USERS = [0, 0, 30, 400];
const RECHECK_MS = 10_000;
const NEEDLESS_RECHECKS_MAX = 12;
const RECONNECT_MS = 10_000;

function textsOf({ random, id }: Step): () => string {
  let count = 0;
  return () => textOf(random.pick(LETTERS), id * TEXTS_PER_STEP + count++);
}

export function questionOf(site: Site, person: Person, random: SeededRandom): Question | undefined {
  const [index] = random.shuffled(site.release.indexes);
  if (index === undefined) return undefined;
  const name = nameOf(site.release, index[0]!);
  const [value] = random.shuffled([...site.seenBy(person).values()]);
  return {
    index,
    equals: random.happens(0.5) ? value?.[name] : undefined,
    order: random.pick(['asc', 'desc'] as const),
    limit: random.pick([1, 3, 20]),
  };
}

export async function reload({ site, device, random }: Step): Promise<unknown> {
  const questions = [0, 1].flatMap(() => questionOf(site, device.person, random) ?? []);
  await device.load(site.release, questions);
  return { release: site.release.number, questions };
}

function setRow(site: Site, key: string, row: Omit<Row, 'version'> | undefined): void {
  if (row === undefined) site.rows.delete(key);
  else site.rows.set(key, { ...row, version: versionOf(site.release) });
  for (const [id, text] of Object.entries(row?.values ?? {}))
    for (const secret of secretsIn(text)) site.fieldIds.set(secret, id);
  site.allowPresent();
}

function published(fields: readonly Field[], values: Row['values']): Row['values'] {
  const outputs = fields.map((field) => [field.id, outputOf(field, values[field.id])]);
  return Object.fromEntries(outputs.filter(([, text]) => text !== undefined));
}

/** Nothing waits for the pages between these writes. A row of a later version is left alone. */
export async function serverWrites(step: Step, count = 1 + step.random.below(6)): Promise<unknown> {
  const { site, random } = step;
  const { release, room, staff, world } = site;
  const newText = textsOf(step);
  const writes: unknown[] = [];
  for (let left = count; left > 0; left--) {
    const key = keyOf(random.below(KEYS));
    const before = site.rows.get(key);
    if (before !== undefined && before.version > versionOf(release)) continue;
    const type = before ? random.pick(['set', 'update', 'update', 'state', 'delete']) : 'set';
    const state = random.pick(['open', 'open', 'closed'] as const);
    const fields: Field[] =
      type === 'set'
        ? release.fields.filter(() => random.happens(0.7))
        : type === 'update'
          ? [random.pick(release.fields)]
          : [];
    const values = Object.fromEntries(fields.map(({ id }) => [id, newText()]));
    const named = Object.fromEntries(fields.map(({ id, name }) => [name, values[id]!]));
    writes.push([type, key, state, named]);
    if (type === 'delete') {
      setRow(site, key, undefined);
      await world.result(room.publish(staff, { key, value: null as never }));
    } else if (type === 'set') {
      const owner = random.pick(site.people).id;
      setRow(site, key, { owner, state, values: published(release.fields, values) });
      await world.result(room.publish(staff, { key, value: { owner, state, ...named } }));
    } else {
      setRow(site, key, { ...before!, state, values: { ...before!.values, ...values } });
      await world.result(room.update(staff, key, { state, ...named }));
    }
  }
  return writes;
}

/** A remark may move to another row, or belong to one that does not exist. */
async function remarkWrites(step: Step): Promise<unknown> {
  const { site, random } = step;
  const newText = textsOf(step);
  const writes: unknown[] = [];
  for (let left = 1 + random.below(5); left > 0; left--) {
    const key = keyOf(KEYS + random.below(REMARKS));
    const value = random.happens(0.15) ? null : { of: keyOf(random.below(KEYS)), text: newText() };
    if (value === null) site.remarks.delete(key);
    else site.remarks.set(key, value);
    site.allowPresent();
    writes.push([key, value]);
    await site.world.result(
      site.room.publish(remarksOf(site.staff), { key, value: value as Value }),
    );
  }
  return writes;
}

/** A form saves the whole row as it is shown, or one field. Either keeps the fields that the user does not see. */
async function pageWrite(step: Step, isWhole = step.random.happens(0.5)): Promise<unknown> {
  const { site, device, random } = step;
  const { room, staff, person } = device;
  if (!device.isOnline || device.release !== site.release) return undefined;
  const fields = visibleFields(site.release, person);
  const [entry] = random.shuffled([...device.shown()]);
  if (entry === undefined || fields.length === 0) return undefined;
  const [key, shown] = entry;
  const changed = { [random.pick(fields).name]: textsOf(step)() };
  const value = isWhole ? { ...shown, ...changed } : changed;
  const before = site.rows.get(key)!;
  const values = { ...before.values };
  for (const { id, name } of fields) if (name in value) values[id] = value[name]!;
  setRow(site, key, {
    ...before,
    values: { ...values, ...(isWhole && published(fields, values)) },
  });
  const write = await site.world.result(
    isWhole ? room.publish(staff, { key, value }) : room.update(staff, key, value),
  );
  const { state, reason } = (await site.world.result(write.settled())) as Record<string, unknown>;
  expectEqual(`the write of ${JSON.stringify(value)} to ${key}`, reason ?? state, 'sent');
  return { key, value, isWhole };
}

async function verdictOn(site: Site, publishing: ReturnType<Device['room']['publish']>) {
  const write = await site.world.result(publishing);
  return (await site.world.result(write.settled())).state;
}

/** A user cannot take over the remarks of a deleted row by creating another row with its key. */
async function pageCreates({ site, device, random }: Step): Promise<unknown> {
  if (!device.isOnline || device.release !== site.release) return undefined;
  const keys = Array.from({ length: KEYS }, (_, number) => keyOf(number));
  const [key] = random.shuffled(keys.filter((it) => !site.rows.has(it)));
  if (key === undefined) return undefined;
  const value = { owner: device.person.id, state: 'open' } as const;
  const hasOrphans = [...site.remarks.values()].some(({ of }) => of === key);
  if (!hasOrphans) setRow(site, key, { ...value, values: published(site.release.fields, {}) });
  device.allow([key]);
  const state = await verdictOn(site, device.room.publish(device.staff, { key, value }));
  expectEqual(`the new row ${key}`, state, hasOrphans ? 'refused' : 'sent');
  return { key, hasOrphans };
}

/** A user can remark only on a row that this user sees. */
async function pageRemarks(step: Step): Promise<unknown> {
  const { site, device, random } = step;
  if (!device.isOnline || device.release !== site.release) return undefined;
  const key = keyOf(KEYS + REMARKS + step.id);
  const value = { of: keyOf(random.below(KEYS)), text: 'of a page' };
  const isSeen = site.seenBy(device.person).has(value.of);
  // A row of a later version makes the write wait for a later release.
  if ((site.rows.get(value.of)?.version ?? 1) > versionOf(site.release)) return undefined;
  if (isSeen) site.remarks.set(key, value);
  site.allowPresent();
  device.allow([key, value.of]);
  const state = await verdictOn(site, device.room.publish(device.remarks, { key, value }));
  expectEqual(`the remark on ${value.of}`, state, isSeen ? 'sent' : 'refused');
  return { key, value, isSeen };
}

/** The release that comes back shows whether a user's write has kept the field that was retired meanwhile. */
async function saveBeforeRollback(step: Step): Promise<unknown> {
  if (!step.device.isOnline) return undefined;
  const release = await deploy(step, CHANGES['retired field']!);
  if (release === undefined) return undefined;
  await step.site.world.wait(RECONNECT_MS);
  await reload(step);
  await step.site.world.wait(RECONNECT_MS);
  const write = await pageWrite(step, true);
  await step.site.world.wait(RECONNECT_MS);
  await moveBy(step, -1);
  await step.site.world.wait(RECONNECT_MS);
  return { release, write, reload: await reload(step) };
}

/** The recheck that matters is one of many. No frame may have what is written after it has resolved, and is hidden by then. */
async function otherRole(step: Step): Promise<unknown> {
  const { site, device, random } = step;
  const { person } = device;
  person.role = random.pick(ROLES.filter((role) => role !== person.role));
  site.allowOnlyPresent();
  const own = { user: person.id, ...(random.happens(0.5) && { room: ROOM }) };
  const others = Array.from({ length: random.pick(OTHER_USERS) }, (_, number) => ({
    user: String(number).padEnd(200, '.'),
  }));
  const rechecks = random.shuffled([own, ...others]).map((it) => site.server.recheck(it));
  await site.world.result(Promise.all(rechecks));
  // Unused copies do not follow later writes, so they are compared only if there are none.
  device.isCheckDue = random.happens(0.5);
  const writes = device.isCheckDue ? [] : await serverWrites(step);
  return { role: person.role, own, others: others.length, writes };
}

async function needlessRecheck(step: Step): Promise<unknown> {
  const { site, device, random } = step;
  if (!device.isOnline || device.release !== site.release) return undefined;
  const screen = (): string =>
    JSON.stringify([
      [...device.shown()].sort(),
      device.queries.map(({ rows }) => rows.getSnapshot().rows.map(({ key }) => key)),
      device.queries.map(({ count }) => count.getSnapshot().count),
    ]);
  const screens = new Set([screen()]);
  const stores = device.queries.flatMap(({ rows, count }) => [rows, count]);
  const ends = [device.room.rows(device.staff), ...stores].map((store) =>
    store.subscribe(() => void screens.add(screen())),
  );
  const user = device.person.id;
  const selection = random.pick([{}, { room: ROOM }, { user }, { user, room: ROOM }]);
  // Several in a row use up the rate of scans.
  for (let left = 1 + (step.id % NEEDLESS_RECHECKS_MAX); left > 0; left--)
    await site.world.result(site.server.recheck(selection));
  await site.world.wait(RECHECK_MS);
  for (const end of ends) end();
  expectEqual(`what ${user} has seen meanwhile`, [...screens].slice(1), []);
  return selection;
}

/** After a rollback, the later releases come back first. So no version of the topic has two meanings. */
async function deploy({ site, random }: Step, change: (typeof CHANGES)[string]): Promise<unknown> {
  const { release, releases } = site;
  if (release !== releases.at(-1)) return undefined;
  const changes = change(release, random);
  if (changes === undefined) return undefined;
  releases.push({ ...release, ...changes, number: release.number + 1 });
  await site.deploy(releases.at(-1)!);
  return { number: site.release.number, ...changes };
}

async function moveBy({ site }: Step, distance: number): Promise<number | undefined> {
  const release = site.releases.find(({ number }) => number === site.release.number + distance);
  if (release !== undefined) await site.deploy(release);
  return release?.number;
}

function setOnline({ device }: Step, isOnline: boolean): true | undefined {
  if (device.isOnline === isOnline) return undefined;
  device.isOnline = isOnline;
  device.page.setOffline(!isOnline);
  return true;
}

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'writes of the server': [10, (step) => serverWrites(step)],
  'writes of remarks': [6, remarkWrites],
  'write of a page': [10, (step) => pageWrite(step)],
  'new row of a page': [3, pageCreates],
  'remark of a page': [2, pageRemarks],
  'write before a rollback': [1, saveBeforeRollback],
  reload: [16, reload],
  offline: [3, (step) => setOnline(step, false)],
  online: [8, (step) => setOnline(step, true)],
  'other role': [4, otherRole],
  'needless recheck': [3, needlessRecheck],
  rollback: [2, (step) => moveBy(step, -1)],
  'later release': [8, (step) => moveBy(step, 1)],
  ...Object.fromEntries(
    Object.entries(CHANGES).map(([name, change]): [string, Operation] => [
      name,
      [1, (step) => deploy(step, change)],
    ]),
  ),
};
