/** What happens around the users: rights change, time passes, servers die, and backups are restored. */
import { Admin } from '@odradek/client';
import { backUp, startClient } from '@odradek/simulator/testing/rooms';
import { isKeyOf } from './bucket.ts';
import { check, labelOf } from './checks.ts';
import { ROOMS, UNUSED_MS, isSurely, nameOf } from './model.ts';
import type { Operation, Step } from './site.ts';
import { reconnect } from './transfers.ts';
import { anyOf } from './values.ts';
import { asServer } from './writes.ts';

/** By then the collector has removed a file that nothing refers to. */
const COLLECTED_MS = 1.75 * UNUSED_MS;
const RESENT_MS = 10_000;

async function toggle({ site, device }: Step, set: Set<string>, member: string): Promise<string> {
  if (!set.delete(member)) set.add(member);
  await site.world.result(site.anyServer().recheck({ user: device.user }));
  return `now ${[...set].join()}`;
}

async function waitAWhile({ site, random }: Step): Promise<string> {
  const ms = random.below(1.3 * UNUSED_MS);
  await site.world.wait(ms);
  return `${ms} ms`;
}

async function awaitCollection({ site }: Step): Promise<string> {
  const { model, world } = site;
  await world.wait(COLLECTED_MS);
  for (const file of model.files.filter((it) => !model.isSpared(it))) {
    const mayBeErased = model.withIdOf(file).some((it) => it.statuses.includes('gone'));
    const left = [...world.blobs.objects.keys()].filter(
      (key) => isKeyOf(file, key) && !(mayBeErased && key.endsWith('/gone')),
    );
    check('collection', left.length === 0, `${labelOf(file)} has ${left.join()}`);
    if (isSurely(file, 'ready')) site.count('collected file');
    if (!isSurely(file, 'gone')) file.statuses = mayBeErased ? ['gone', 'pending'] : ['pending'];
    file.mayHaveBytes = false;
  }
  return '';
}

/** Server code refers to a file while the collector's first deletion is on its way to the store. */
async function raceWithCollector({ site, random }: Step): Promise<string | undefined> {
  const { model, world, bucket } = site;
  const file = anyOf(
    random,
    model.files.filter((it) => isSurely(it, 'ready') && !model.isSpared(it)),
  );
  if (file === undefined) return undefined;
  const held: (() => void)[] = [];
  const hasBytes = (key: string): boolean =>
    isKeyOf(file, key) && Boolean(world.blobs.objects.get(key)?.bytes.length);
  bucket.beforeDeletion = async (keys) => {
    if (keys.some(hasBytes)) await new Promise<void>((resolve) => held.push(resolve));
  };
  await world.scheduler.run(site.nowMs + COLLECTED_MS, () => held.length > 0);
  check('collection', held.length > 0, `${labelOf(file)} stays`);
  bucket.beforeDeletion = undefined;
  await asServer(site, { room: file.room, table: 'events', key: '', value: { photo: file.ref } });
  file.statuses = ['ready'];
  for (const resume of held) resume();
  if (random.happens(0.5)) return labelOf(file);
  await world.wait(random.below(10));
  await site.crash();
  await world.wait(UNUSED_MS / 4);
  return `${labelOf(file)}, with a crash`;
}

/** Lets the cleaner do at once what it otherwise does after a week. */
async function compact({ site }: Step): Promise<string> {
  const { world, model } = site;
  const { cluster } = startClient(world.environment, 'operator', world.newName('operator'));
  const setLag = (ms: number): Promise<unknown> =>
    world.result(
      new Admin(cluster).alterConfig(
        { topic: 'cards' },
        { 'min.compaction.lag.ms': `${ms}`, 'max.compaction.lag.ms': `${ms + 500}` },
      ),
    );
  await setLag(0);
  await world.wait(1000);
  // A segment is closed, and can be cleaned, only when a record follows.
  for (const room of ROOMS) await asServer(site, { room, table: 'cards', key: 'last', value: {} });
  await world.wait(5000);
  await setLag(7 * 86_400_000);
  cluster.close();
  model.doubtFormers();
  return '';
}

async function makeBackup({ site }: Step): Promise<string> {
  const restoreProduct = await backUp(site.world);
  site.model.age(site.nowMs);
  const restoreModel = site.model.backUp();
  site.restore = async () => {
    const { nowMs } = site;
    await restoreProduct();
    restoreModel(site.since(nowMs));
  };
  await site.untilRecovered();
  return '';
}

async function restoreAlone({ site }: Step): Promise<string | undefined> {
  if (site.restore === undefined) return undefined;
  for (const device of site.devices) device.close();
  site.devices = [];
  await site.restore();
  await site.untilRecovered();
  await site.openDevices();
  return '';
}

/** The model of a room judges which writes return. This one takes the records as they are then. */
async function restoreWithDevices(step: Step): Promise<string | undefined> {
  const { site } = step;
  const { model, world } = site;
  if (site.restore === undefined) return undefined;
  for (const device of site.devices) if (!device.isOnline) await reconnect({ ...step, device });
  await site.restore();
  await site.untilRecovered();
  await world.wait(RESENT_MS);
  // A lost write may wait for a minute for one that it depends on.
  const isSent = (): boolean => site.devices.every(({ front }) => !front.getSnapshot().pending);
  if (!isSent()) await world.until(isSent);
  model.items = await site.storedItems();
  for (const item of [...model.items, ...model.formers]) model.obscureEvents.add(nameOf(item));
  for (const file of model.files.filter((it) => it.wasReferenced)) {
    file.inDoubtUntilMs = site.nowMs + UNUSED_MS;
    model.allowUploadByDevice(file);
  }
  return '';
}

export const EVENTS: Record<string, Operation> = {
  'changes the role': [2, (step) => toggle(step, step.site.model.managers, step.device.user)],
  'loses or regains the room': [
    2,
    (step) => toggle(step, step.site.model.banned, `${step.device.user} ${step.room}`),
  ],
  'a while passes': [2, waitAWhile],
  'unused files are collected': [1, awaitCollection],
  'a reference races with the collector': [2, raceWithCollector],
  'the log is compacted': [2, compact],
  'a server dies': [1, ({ site }) => site.crash().then(() => '')],
  'a server loses its store': [2, ({ site }) => site.crash(true).then(() => '')],
  'a backup is made': [2, makeBackup],
  'a backup is restored, and the devices are lost': [1, restoreAlone],
  'a backup is restored, and the devices return': [2, restoreWithDevices],
};
