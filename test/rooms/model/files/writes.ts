/** The writes of pages and of server code. The model judges only their references, and leaves other refusals to its neighbours. */
import type { RoomWrite } from '@odradek/rooms/client';
import { TOPICS, movePhoto } from './app.ts';
import { check, labelOf } from './checks.ts';
import type { Device } from './device.ts';
import { FIELDS, TABLES, has, isSurely, nameOf, referencesIn } from './model.ts';
import type { File, Item, Place, Span, Table, Value } from './model.ts';
import type { Operation, Site, Step } from './site.ts';
import { KEYS, anyOf, anyReference, anyValue, textOf } from './values.ts';

const NEW_EVENT = 'new';
const ABOUT_FILES = /you may refer only|attach it again|attach it in this room/;
const UPLOAD_MS_MAX = 60_000;

interface Write extends Place {
  readonly kind: 'set' | 'update' | 'move';
  readonly value: Value | null;
  /** The card from which a photo is moved. */
  readonly from?: string;
}

interface Sent {
  readonly write: Write;
  readonly handle: RoomWrite;
}

const outboxes = new WeakMap<Device, readonly Sent[]>();

async function send({ site, device }: Step, write: Write): Promise<RoomWrite> {
  const { kind, table, key, value, from } = write;
  const room = device.front.room(write.room);
  const { events } = TOPICS;
  if (kind === 'move')
    return room.mutate(movePhoto, {
      from: from!,
      to: key,
      ...(value!.photo && { photo: value!.photo }),
    });
  if (table !== 'events')
    return kind === 'update'
      ? room.update(TOPICS[table], key, value!)
      : room.publish(TOPICS[table], { key, value });
  if (key === NEW_EVENT) return room.publish(events, { value: value! });
  const all = await site.anyServer().room(write.room).read(events);
  const event = { ...all.find(({ offset }) => offset === Number(key))!, id: key };
  return value ? room.edit(events, event, value) : room.remove(events, event);
}

/** Whether the user may write these references. Undefined if the server may decide either way. */
function verdictOn({ model }: Site, user: string, write: Write, span: Span): boolean | undefined {
  const item = model.at(write);
  // A hidden row counts as missing, so that a refusal reveals nothing about it. Only a mutation sees all rows.
  const replaced =
    item && (write.kind === 'move' || model.shown(user, item)) ? item.value : undefined;
  const verdicts = FIELDS.flatMap((field) =>
    referencesIn({ [field]: write.value?.[field] })
      .filter((ref) => !has({ [field]: replaced?.[field] }, ref))
      .map((ref) => model.mayRefer(user, model.fileOf(write.room, ref)!, span)),
  );
  if (verdicts.includes(false)) return false;
  return verdicts.includes(undefined) ? undefined : true;
}

function apply({ model }: Site, user: string, write: Write, span: Span): void {
  const { kind, table, value } = write;
  const item = model.at(write);
  // The deletion of a hidden row is accepted like that of a missing one, and changes nothing.
  if (value === null && item && !model.shown(user, item)) return;
  const before = item?.value;
  if (kind === 'move') {
    const source = model.at({ ...write, key: write.from! });
    if (source) model.set(source, { ...source.value, photo: null }, span);
    model.set(write, { ...before, photo: value!.photo ?? source?.value.photo ?? null }, span);
  } else if (kind === 'update') model.set(write, { ...before, ...value }, span);
  else {
    const scan = table === 'cards' && !model.managers.has(user) && before?.scan;
    model.set(write, value && { ...value, ...(scan && { scan }) }, span);
  }
}

async function awaitUpload(site: Site, file: File): Promise<void> {
  const { world, nowMs } = site;
  const ask = (): Promise<number> => world.result(site.requestsOf(file.owner!).offset(file));
  while ((await ask()) < file.ref.size) {
    check('service', site.nowMs < nowMs + UPLOAD_MS_MAX, `No device uploads ${labelOf(file)}`);
    await world.wait(200);
  }
  file.statuses = ['ready'];
  site.count('upload of a device');
}

/** Waits for the answers to the writes of a device, which it could send from `fromMs` on, and for the uploads that they begin. */
export async function settle({ site, device }: Step, fromMs: number): Promise<string> {
  const { model, world } = site;
  const { user } = device;
  const all = outboxes.get(device) ?? [];
  outboxes.delete(device);
  const outcomes = await world.result(Promise.all(all.map(({ handle }) => handle.settled())));
  const span = site.since(fromMs);
  const drafts = model.files.filter(
    (it) =>
      device.hasCopyOf(it) &&
      it.source === 'device' &&
      !it.wasReferenced &&
      isSurely(it, 'pending'),
  );
  // A write may be judged before the one in front of it is stored.
  const verdicts = all.map(() => new Set<boolean | undefined>());
  for (const [at, outcome] of outcomes.entries()) {
    all.forEach((it, index) => verdicts[index]!.add(verdictOn(site, user, it.write, span)));
    const { write } = all[at]!;
    const [verdict] = verdicts[at]!.size === 1 ? verdicts[at]! : [];
    const finding = `${textOf(write)} of ${user} has the outcome ${textOf(outcome)}`;
    if (outcome.state === 'sent') {
      check('access', verdict !== false, finding);
      const key = write.key === NEW_EVENT ? `${outcome.offset}` : write.key;
      apply(site, user, { ...write, key }, span);
      site.count(`accepted ${write.kind}`);
    } else if (ABOUT_FILES.test(outcome.reason)) {
      check('service', verdict !== true, finding);
      site.count('refused reference');
    }
  }
  for (const file of drafts) if (model.isReferenced(file)) await awaitUpload(site, file);
  return outcomes.map((it) => (it.state === 'sent' ? `at ${it.offset}` : it.reason)).join('; ');
}

async function asPage(step: Step, write: Write): Promise<string | undefined> {
  const { site, device, random } = step;
  const { world, nowMs } = site;
  const waiting = outboxes.get(device) ?? [];
  // The model knows no order between two topics, and does not merge the writes of a row as an outbox does.
  const isInTheWay = ({ write: other }: Sent): boolean =>
    nameOf(other) === nameOf(write) ||
    (other.room === write.room && (other.table === 'events') !== (write.table === 'events'));
  if (waiting.some(isInTheWay)) return undefined;
  outboxes.set(device, [...waiting, { write, handle: await world.result(send(step, write)) }]);
  if (!device.isOnline) {
    site.count('offline write');
    return `${textOf(write)} waits`;
  }
  const isCrash = random.happens(0.05);
  if (isCrash) {
    await world.wait(random.below(40));
    await site.crash();
  }
  return `${textOf(write)} ${isCrash ? 'with a crash ' : ''}${await settle(step, nowMs)}`;
}

export async function asServer(site: Site, item: Item, author?: string): Promise<Item> {
  const { model, world, nowMs } = site;
  const { room, table, key, value } = item;
  const message = { value, ...(table !== 'events' && { key }), ...(author && { author }) };
  const { offset } = await world.result(
    site.anyServer().room(room).publish(TOPICS[table], message),
  );
  const stored = table === 'events' ? { ...item, key: `${offset}` } : item;
  model.set(stored, value, site.since(nowMs));
  return stored;
}

const placeIn = ({ room, random }: Step, table: Table): Place => ({
  room,
  table,
  key: table === 'events' ? NEW_EVENT : random.pick(KEYS),
});

const publishing =
  (table: Table): Operation[1] =>
  async (step) =>
    asPage(step, { ...placeIn(step, table), kind: 'set', value: await anyValue(step, table) });

/** Changes a record that the user sees. */
const changing =
  (
    tables: readonly Table[],
    kind: Write['kind'],
    next: (step: Step, item: Item) => Promise<Value | null>,
  ): Operation[1] =>
  async (step) => {
    const { site, random, device } = step;
    const seen = site.model.items.filter((it) => site.model.shown(device.user, it));
    const item = anyOf(
      random,
      seen.filter(({ table }) => tables.includes(table)),
    );
    return (
      item && asPage(step, { ...item, kind, value: await next({ ...step, room: item.room }, item) })
    );
  };

async function writeAsServer(step: Step): Promise<string> {
  const table = step.random.pick(['cards', ...TABLES] as const);
  const value = await anyValue(step, table, true);
  return textOf(await asServer(step.site, { ...placeIn(step, table), value }));
}

async function move(step: Step): Promise<string | undefined> {
  const { random, room } = step;
  const [from, key] = random.shuffled(KEYS);
  const value = random.happens(0.5) ? { photo: await anyReference(step) } : {};
  return asPage(step, { room, table: 'cards', key: key!, from: from!, kind: 'move', value });
}

/** Writes a dropped file again, where it was or elsewhere. */
async function undo(step: Step): Promise<string | undefined> {
  const { site, random } = step;
  const former = anyOf(random, site.model.formers.filter((it) => it.dropped.length > 0).slice(-3));
  if (former === undefined) return undefined;
  const { room, table, key } = former;
  const { other: _, ...value } = former.value;
  if (table !== 'events' && random.happens(0.5))
    return asPage(step, { room, table, key, kind: 'set', value });
  const photo = random.pick(former.dropped);
  return asPage(step, { room, table: 'events', key: NEW_EVENT, kind: 'set', value: { photo } });
}

export const WRITES: Record<string, Operation> = {
  'publishes a card': [6, publishing('cards')],
  'publishes a comment': [4, publishing('comments')],
  'publishes an event': [5, publishing('events')],
  'updates a row': [
    4,
    changing(['cards', 'comments'], 'update', (step, it) => anyValue(step, it.table)),
  ],
  'hides or shows a card': [
    3,
    changing(['cards'], 'update', async (_, it) => ({ isPrivate: !it.value.isPrivate })),
  ],
  'edits an event': [4, changing(['events'], 'set', (step) => anyValue(step, 'events'))],
  'removes a record': [5, changing(TABLES, 'set', async () => null)],
  'calls a mutation': [4, move],
  undoes: [6, undo],
  'server code writes': [6, writeAsServer],
};
