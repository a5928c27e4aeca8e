/** The three erasures: undisturbed, during an upload, with a crash, and while the store of files fails. */
import type { RoomServer } from '@odradek/rooms/server';
import { TOPICS } from './app.ts';
import { check, labelOf } from './checks.ts';
import { isSurely, nameOf, type File, type Item } from './model.ts';
import { bodyOf } from './requests.ts';
import type { Operation, Step } from './site.ts';
import { reconnect } from './transfers.ts';
import { anyOf, newFile, textOf } from './values.ts';
import { asServer } from './writes.ts';

export const COURSES = [
  'undisturbed',
  'during an upload',
  'with a crash',
  'repeated after an outage',
  'finished after an outage',
] as const;

/** A server takes up an unfinished erasure within this time after its start. */
const FINISH_MS = 5000;
/** A connected device removes its copies within this time. */
const NOTICE_MS = 5000;

interface Erasure {
  readonly text: string;
  call(server: RoomServer): Promise<{
    readonly isErased: boolean;
    readonly remaining?: readonly { readonly until: string }[];
  }>;
  /** Takes the records out of the model, and resolves with the files that go. */
  apply(): Promise<readonly File[]>;
}

/** `event` refers to the file that is being uploaded. */
type Plan = (step: Step, event: Item | undefined) => Erasure | undefined;

const ofRoom: Plan = ({ site: { model }, room }) => ({
  text: room,
  call: (server) => server.room(room).delete(),
  async apply() {
    model.items = model.items.filter((it) => it.room !== room);
    model.formers = model.formers.filter((it) => it.room !== room);
    return model.files.filter((it) => it.room === room);
  },
});

const ofEvent: Plan = ({ site, random }, given) => {
  const { model, nowMs } = site;
  const all = [...model.items, ...model.formers].filter(({ table }) => table === 'events');
  const event =
    given ??
    anyOf(
      random,
      all.filter((it) => !model.obscureEvents.has(nameOf(it))),
    );
  if (event === undefined) return undefined;
  const versions = all.filter((it) => nameOf(it) === nameOf(event));
  return {
    text: nameOf(event),
    call: (server) => server.room(event.room).erase(TOPICS.events, { offset: Number(event.key) }),
    async apply() {
      model.set(event, null, site.since(nowMs));
      model.obscureEvents.add(nameOf(event));
      return model.files.filter((it) => model.isUsed(it, versions) && !model.isUsed(it));
    },
  };
};

const ofAuthor: Plan = ({ site, random, device: { user } }) => {
  const { model, nowMs } = site;
  const kept = random.pick(['nothing', 'nothing', 'cards', 'comments', 'events']);
  const policyOf = (table: string): 'keep' | 'erase' => (table === kept ? 'keep' : 'erase');
  const options = {
    rows: { cards: policyOf('cards'), 'cards/comments': policyOf('comments') },
    except: kept === 'events' ? [kept] : [],
  };
  return {
    text: textOf(options),
    call: (server) => server.eraseAuthor(user, options),
    async apply() {
      // The model of a room judges which records go.
      const left = new Set((await site.storedItems()).map(nameOf));
      for (const item of model.items)
        if (!left.has(nameOf(item))) model.set(item, null, site.since(nowMs));
      for (const former of model.formers)
        if (!model.at(former)) model.obscureEvents.add(nameOf(former));
      const keeping = model.items.filter(({ table }) => table === kept);
      return model.files.filter((it) => it.owner === user && !model.isUsed(it, keeping));
    },
  };
};

/** The last bytes arrive before, during or after an erasure that begins now. */
async function beginUpload(step: Step): Promise<{ event: Item; ended: Promise<unknown> }> {
  const { site, random, room, device } = step;
  const file = await newFile(step, 'requests');
  const event = await asServer(
    site,
    { room, table: 'events', key: '', value: { photo: file.ref } },
    device.user,
  );
  const delayMs = random.below(random.pick([50, 300, 1500]));
  async function* body(): AsyncIterable<Uint8Array> {
    file.mayHaveBytes = true;
    yield* bodyOf(file.bytes.subarray(0, 10));
    await site.world.scheduler.sleep(delayMs);
    yield* bodyOf(file.bytes.subarray(10));
  }
  const ended = site
    .requestsOf(device.user)
    .append(file, 0, body())
    .then(() => (file.statuses = ['ready']), String);
  await site.world.until(() => file.mayHaveBytes);
  return { event, ended };
}

async function carryOut(
  { site, random }: Step,
  erasure: Erasure,
  course: (typeof COURSES)[number],
): Promise<void> {
  const { world, bucket } = site;
  const attempt = (): Promise<boolean> =>
    erasure.call(site.anyServer()).then(
      ({ isErased }) => isErased,
      () => false,
    );
  if (course === 'with a crash') {
    void attempt();
    await world.wait(random.below(random.pick([30, 200])));
    await site.crash(random.happens(0.3));
  } else if (course.endsWith('outage')) {
    bucket.isFailing = true;
    const isErased = await world.result(attempt());
    bucket.isFailing = false;
    if (isErased) return;
    if (course === 'finished after an outage') {
      await site.crash(random.happens(0.3));
      await world.wait(FINISH_MS);
      return;
    }
  }
  const result = await world.result(erasure.call(site.anyServer()));
  // The model of a room checks how many of the user's edits of others' events stay.
  const { isErased, remaining = [] } = result;
  const leavesOnlyEdits =
    remaining.length > 0 && remaining.every(({ until }) => until.includes('has edited last'));
  check('erasure', isErased || leavesOnlyEdits, `The result is ${textOf(result)}`);
}

async function checkDevices({ site }: Step, files: readonly File[]): Promise<void> {
  const erased = files.filter((it) => it.source !== 'forgery' && isSurely(it, 'gone'));
  const copies = (): string[] =>
    site.devices
      .filter((device) => device.isOnline)
      .flatMap((device) =>
        erased
          .filter((it) => device.hasCopyOf(it))
          .map((it) => `${device.user} keeps ${labelOf(it)}`),
      );
  if (copies().length > 0) await site.world.wait(NOTICE_MS);
  check('erasure', copies().length === 0, `The connected device of ${copies()[0]}`);
}

const erasing =
  (plan: Plan): Operation[1] =>
  async (step) => {
    const { site, random } = step;
    const { model, world } = site;
    const course = random.pick(COURSES);
    const upload = course === 'during an upload' ? await beginUpload(step) : undefined;
    const erasure = plan(step, upload?.event);
    if (erasure === undefined) return undefined;
    const before = model.items;
    const connected = site.devices.filter((it) => it.isOnline);
    const copied = model.files.filter((file) => connected.some((it) => it.hasCopyOf(file)));
    await carryOut(step, erasure, course);
    if (upload) await world.result(upload.ended);
    model.age(site.nowMs);
    const files = await erasure.apply();
    for (const file of files) model.erase(file, before);
    model.doubtFormers();
    await checkDevices(step, files);
    if (files.some((it) => copied.includes(it) && isSurely(it, 'gone')))
      site.count('erased copy of a device');
    site.count(course);
    return `${erasure.text}, ${course}`;
  };

/** Chance alone seldom erases a file of which an offline device has a copy. */
async function eraseWhileOffline(step: Step): Promise<string> {
  const { site, random, device, room } = step;
  const { model, world } = site;
  if (model.banned.delete(`${device.user} ${room}`))
    await world.result(site.anyServer().recheck({ user: device.user }));
  for (const it of site.devices) if (!it.isOnline) await reconnect({ ...step, device: it });
  const owner = random.pick(site.devices);
  const file = await newFile({ ...step, device: owner }, 'requests');
  const value = { photo: file.ref };
  const event = await asServer(site, { room, table: 'events', key: '', value }, owner.user);
  await world.result(site.requestsOf(owner.user).append(file, 0, bodyOf(file.bytes)));
  file.statuses = ['ready'];
  file.mayHaveBytes = true;
  await world.result(device.read(file));
  await world.until(() => device.hasCopyOf(file));
  device.setOnline(false);
  const plan = random.pick([ofRoom, ofEvent, ofAuthor]);
  const text = await erasing((it) => plan(it, event))({ ...step, device: owner });
  await reconnect(step);
  return `${labelOf(file)}: ${text}`;
}

export const ERASURES: Record<string, Operation> = {
  'the room is deleted': [2, erasing(ofRoom)],
  'an event is erased': [4, erasing(ofEvent)],
  'is erased': [2, erasing(ofAuthor)],
  'is offline during an erasure': [0, eraseWhileOffline],
};
