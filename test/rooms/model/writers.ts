/** The tables of who writes, what a write changes, and what can be wrong with it. Every fitting combination is generated. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import {
  AUTHOR_HEADER,
  MARK_HEADER,
  keyOfRoom,
  partitionOfRoom,
  type RoomWrite,
} from '@odradek/rooms';
import { BACKEND_KEY, BURST, POISON, RECORD_BYTES, SHARED_PARTITIONS, inVersion } from './app.ts';
import type { Call, TopicName } from './app.ts';
import { recordsOf } from './cluster-work.ts';
import { eventsOf, isReadable } from './room.ts';
import type { Change, Value, Version, Write } from './room.ts';
import type { Step } from './step.ts';
import { eventOf, valueOf } from './values.ts';

const KEYS = ['x', 'y'];
const FLAWED_SHARE = 0.2;

/** `event` is one that the writer can see. */
export const CHANGES = {
  publish: ({ id }) => ({ type: 'publish', value: valueOf(id) }),
  edit: ({ id }, _, event) => ({ type: 'edit', event, value: valueOf(id, event) }),
  remove: (_step, _, event) => ({ type: 'remove', event }),
  set: ({ id }, key) => ({ type: 'set', key, value: valueOf(id) }),
  update({ id, random }, key) {
    const { write, text, price } = valueOf(id);
    return {
      type: 'update',
      key,
      fields: random.pick([
        { write, text },
        { write, price },
      ]),
    };
  },
  delete: (_, key) => ({ type: 'delete', key }),
  transfer: (_, key) => ({ type: 'transfer', key, to: KEYS.find((other) => other !== key)! }),
} satisfies Record<Change['type'], (step: Step, key: string, event: number) => Change>;

interface Flaw {
  /** They are added to the value. */
  readonly fields?: object;
  readonly slip?: Call['slip'];
  /** How often a request has the message. */
  readonly copies?: number;
  /** Changes the body of a request. */
  readonly body?: (json: string) => string;
  /** By default it is tried in each write that has a value. */
  readonly isTried?: (writer: Writer, change: Change) => boolean;
  /** Whether the write counts as if it had no flaw. Otherwise it must be refused. */
  readonly isHarmless?: (writer: Writer, change: Change) => boolean;
}

export const FLAWS = {
  'an unknown field': {
    fields: { passwordHash: 'secret' },
    isHarmless: ({ dropsUnknownFields = false }) => dropsUnknownFields,
  },
  'a wrong type': { fields: { text: 7 } },
  'too many bytes': {
    fields: { text: 'x'.repeat(RECORD_BYTES) },
    // The app's own events may be larger, because no page has to update them.
    isTried: ({ as }, change) => as !== 'server' || 'key' in change,
  },
  'more messages than a burst': { copies: 2 * BURST },
  'a byte order mark': { body: (json) => `\uFEFF${json}`, isHarmless: () => true },
  'a rule that always throws': { fields: { text: POISON } },
  'a forgotten keyword': { slip: 'forgottenKeyword' },
  'an endless loop': { slip: 'loop' },
  'an exception': { slip: 'exception' },
} satisfies Record<string, Flaw>;

export interface Writer {
  readonly weight: number;
  /** A page has an outbox, a user needs the right, the server needs its version to be new enough, and Kafka needs nothing. */
  readonly as: 'page' | 'user' | 'server' | 'kafka';
  readonly changes: readonly Change['type'][];
  readonly flaws: readonly (keyof typeof FLAWS)[];
  /** The share of its writes that have a flaw. */
  readonly flawedShare?: number;
  readonly isCall?: true;
  readonly dropsUnknownFields?: true;
  /** Adjusts the generated write. Undefined leaves it out. */
  prepare?(step: Step, write: Write): Promise<Write | undefined> | Write;
  /** Rejects if the write is refused. A page resolves with its `RoomWrite`. */
  send(step: Step, write: Write, flaw: Flaw): Promise<unknown>;
}

const OF_VALUES = ['an unknown field', 'a wrong type', 'too many bytes'] as const;
const OF_CALLS = [...OF_VALUES, 'a forgotten keyword', 'an endless loop', 'an exception'] as const;

export const WRITERS = {
  page: {
    weight: 14,
    as: 'page',
    changes: ['publish', 'edit', 'remove', 'set', 'update', 'delete'],
    flaws: ['an unknown field', 'too many bytes', 'a rule that always throws'],
    send({ site, user }, write, flaw) {
      const browser = site.browser(user);
      const { change } = write;
      const { topic, key, value } = contentOf(write, flaw);
      const [room, to] = [browser.room(write.room), browser.topics[topic]];
      if (change.type === 'update') return room.update(to, change.key, value!);
      if (!('event' in change)) {
        const writing = room.publish(to, { ...key, value });
        const shown = key.key
          ? room.rows(to).get(key.key)
          : browser.timeline(write.room).getSnapshot().messages.at(-1);
        if ((shown?.value as Value | undefined)?.write !== (value ? write.id : undefined))
          site.fail(`#${write.id} does not show within its call`);
        return writing;
      }
      const event = find(browser.timeline(write.room).getSnapshot().messages, change.event);
      return change.type === 'edit' ? room.edit(to, event, value) : room.remove(to, event);
    },
  },
  mutation: {
    weight: 6,
    as: 'page',
    changes: ['set', 'update', 'delete', 'transfer'],
    flaws: OF_CALLS,
    isCall: true,
    dropsUnknownFields: true,
    send({ site, user }, write, flaw) {
      const browser = site.browser(user);
      return browser.room(write.room).mutate(browser.mutation, callOf(write, flaw));
    },
  },
  'server code': {
    weight: 4,
    as: 'server',
    changes: ['publish', 'edit', 'remove', 'set', 'update', 'delete'],
    flaws: OF_VALUES,
    dropsUnknownFields: true,
    async send({ model, site, user: author }, write, flaw) {
      const { change } = write;
      const { topic, key, value } = contentOf(write, flaw);
      const room = site.server.room(write.room);
      if (change.type === 'update') return room.update(topic, change.key, value!, { author });
      if (!('event' in change)) return room.publish(topic, { ...key, value, author });
      const event = find(await room.read<Value>(topic, { last: 1000, onUnfit() {} }), change.event);
      // A backup would have to be given up.
      if (!value && model.backup === undefined && write.id % 2 === 0) {
        model.erasedTexts.push(`(${change.event}:`);
        const { isErased } = await room.erase(topic, event);
        // A server that is in trouble may not confirm, and erases its copy later.
        if (!isErased && !site.isInTrouble) site.fail('isErased is false');
        return true;
      }
      const isFound = await (value ? room.edit(topic, event, value) : room.remove(topic, event));
      return isFound || Promise.reject(new Error('the event is missing'));
    },
  },
  'mutation of server code': {
    flawedShare: 0.5,
    weight: 2,
    as: 'server',
    changes: ['set', 'update', 'delete', 'transfer'],
    flaws: OF_CALLS,
    isCall: true,
    dropsUnknownFields: true,
    send: ({ site, user }, write, flaw) =>
      site.server
        .room(write.room)
        .mutate(site.app.mutations!.get('change')!, callOf(write, flaw), { user: { id: user } }),
  },
  backend: {
    weight: 3,
    as: 'server',
    changes: ['publish', 'set', 'update', 'delete'],
    flaws: [...OF_VALUES, 'a byte order mark'],
    dropsUnknownFields: true,
    send(step, write, flaw) {
      const { topic, key, value } = contentOf(write, flaw);
      const place = { room: write.room, author: write.author, topic, ...key };
      return write.change.type === 'update'
        ? post(step, 'backend/update', BACKEND_KEY, { ...place, fields: value }, flaw)
        : post(step, 'backend/publish', BACKEND_KEY, { ...place, value }, flaw);
    },
  },
  stream: {
    weight: 3,
    as: 'user',
    flawedShare: 0.5,
    changes: ['publish'],
    flaws: [
      ...OF_VALUES,
      'a byte order mark',
      'more messages than a burst',
      'a rule that always throws',
    ],
    send(step, write, flaw) {
      const messages = Array.from({ length: flaw.copies ?? 1 }, () => contentOf(write, flaw).value);
      return post(
        step,
        `streams/messages/${write.room}?version=${write.version}`,
        step.user,
        messages,
        flaw,
        // If the room's owner dies, the outcome of an append is unknown, unless a producer id lets the server repeat it.
        step.site.isInTrouble
          ? { 'producer-id': `step-${step.id}`, 'producer-epoch': '0', 'producer-seq': '0' }
          : undefined,
      );
    },
  },
  'Kafka program': {
    weight: 2,
    as: 'kafka',
    changes: ['publish', 'set', 'delete'],
    flaws: [],
    // It is deployed by itself, so it may be ahead of the servers or behind them.
    prepare: ({ random }, write) => ({
      ...write,
      author: null,
      version: random.pick([1, 2] as const),
    }),
    send: (step, write) =>
      produce(step, write, [{ key: 'odradek.version', value: utf8Encode(`${write.version}`) }]),
  },
  'Kafka program with a row that fits no version': {
    weight: 1,
    as: 'kafka',
    changes: ['set'],
    flaws: [],
    prepare: ({ id }, write) => ({
      ...write,
      author: null,
      version: 1,
      change: { type: 'set', key: 'unfit', value: { ...valueOf(id), price: null } },
    }),
    send: (step, write) => produce(step, write, []),
  },
  'Kafka program that passes headers on': {
    weight: 3,
    as: 'kafka',
    changes: ['publish', 'set'],
    flaws: [],
    async prepare(step, write) {
      const source = await sourceOf(step);
      if (source === undefined) return undefined;
      step.site.derived.add(step.id);
      step.say(`those of #${source.write} in ${source.topic},`);
      // A value that goes back into its own topic keeps its shape, and so its version.
      const version = source.topic === contentOf(write, {}).topic ? source.version : 1;
      return { ...write, version, author: source.author };
    },
    send: async (step, write) => produce(step, write, (await sourceOf(step))!.headers),
  },
} satisfies Record<string, Writer>;

/** Generates a write, and gives it to the model and to the product. A page's write is then in its outbox. */
export async function writeWith(writer: Writer, step: Step): Promise<void> {
  const { model, site, id, user, room, random } = step;
  const version = writer.as === 'page' ? model.pages.get(user)!.version : model.version;
  const change = changeFor(writer, step, version);
  const flawName = random.happens(writer.flawedShare ?? FLAWED_SHARE)
    ? random.shuffled(flawsFor(writer, change))[0]
    : undefined;
  const flaw: Flaw = flawName === undefined ? {} : FLAWS[flawName];
  const isFaulty = flawName !== undefined && !flaw.isHarmless?.(writer, change);
  const plain = {
    id,
    room,
    // An edit by server code has no author, so no erasure reports it.
    author: writer.as === 'server' && change.type === 'edit' ? 'nobody' : user,
    version,
    change,
    isFaulty,
    hasFlaw: flawName !== undefined,
    isTooLarge: flawName === 'too many bytes',
    isCall: !!writer.isCall,
  };
  const write = writer.prepare
    ? await site.world.result(Promise.resolve(writer.prepare(step, plain)))
    : plain;
  if (write === undefined || (writer.as === 'server' && model.mustWait(write))) return;

  step.say(describe(write) + (flawName ? `, with ${flawName}` : ''));
  step.count(change.type);
  if (flawName !== undefined) step.count(flawName);
  if (writer.as === 'page') {
    model.enqueue(write);
    return watch(step, (await site.world.result(writer.send(step, write, flaw))) as RoomWrite);
  }
  model.admit(write, writer.as !== 'user' || model.seat(user, room).hasRight);
  await site.world.result(
    writer.send(step, write, flaw).then(
      () => site.outcomes.set(id, { outcome: 'accepted' }),
      (error: unknown) => site.outcomes.set(id, { outcome: 'refused', detail: String(error) }),
    ),
  );
}

const flawsFor = (writer: Writer, change: Change): Writer['flaws'] =>
  'value' in change || 'fields' in change
    ? writer.flaws.filter((name) => (FLAWS[name] as Flaw).isTried?.(writer, change) ?? true)
    : [];

/** Mostly a change of something that exists. */
function changeFor(writer: Writer, step: Step, version: Version): Change {
  const { model, user, room, random } = step;
  const copy = writer.as === 'page' ? model.seat(user, room).copy : model.room(room);
  const stored = eventsOf(copy).flatMap((it) => (isReadable(it, version) ? Number(it.name) : []));
  const events = writer.as === 'page' ? changeableByPage(step, stored) : stored;
  const [type, key] = [random.pick(writer.changes), random.pick(KEYS)];
  const [event, mayMiss] = [events.at(-1 - random.below(2)) ?? events[0], random.happens(0.2)];
  if ((type === 'edit' || type === 'remove') && event === undefined) return CHANGES.publish(step);
  const needed = type === 'transfer' ? KEYS : type === 'update' || type === 'delete' ? [key] : [];
  const missing = needed.find((each) => !copy.rows.get(each)?.value);
  return missing && !mayMiss ? CHANGES.set(step, missing) : CHANGES[type](step, key, event!);
}

/** The events that the page's timeline is sure to show, with its pending writes. */
function changeableByPage({ model, user, room }: Step, stored: readonly number[]): number[] {
  const { version, isOnline } = model.pages.get(user)!;
  const { outbox, doomed } = model.seat(user, room);
  const events = new Set(doomed.length > 0 ? [] : stored);
  for (const { id, change, ...write } of outbox) {
    const isShown = !write.isFaulty && write.version <= version && change.type !== 'remove';
    // A doomed write may be an edit that the page still shows.
    const isSure = isShown && doomed.length === 0 && model.outcomes.get(id) === 'pending';
    if (change.type === 'publish' && isSure) events.add(id);
    else if ('event' in change && !isShown) events.delete(change.event);
  }
  // The manual admits that a change which waits through a second restore of its event is refused.
  const mayWait = !isOnline || outbox.length > 0 || version > model.version;
  return [...events].filter((id) => !(mayWait && model.resent.has(id)));
}

function describe({ author, room, version, change }: Write): string {
  const target = 'event' in change ? ` #${change.event}` : 'key' in change ? ` ${change.key}` : '';
  return `${change.type}${target} in ${room} by ${author ?? 'nobody'}, version ${version}`;
}

function watch({ site, id }: Step, write: RoomWrite): void {
  site.pageWrites.set(id, write);
  site.outcomes.set(id, { outcome: 'pending' });
  write.settled().then((result) => {
    if (result.state === 'sent') return site.outcomes.set(id, { outcome: 'accepted' });
    return site.outcomes.set(id, {
      outcome: 'refused',
      detail: `${result.errorName}: ${result.reason}`,
    });
  }, site.fail);
}

interface Content {
  readonly topic: TopicName;
  readonly key: { readonly key?: string };
  readonly value: object | null;
}

function contentOf({ change, version }: Write, { fields }: Flaw): Content {
  const value = 'value' in change ? change.value : 'fields' in change ? change.fields : null;
  return {
    topic: 'key' in change ? 'tasks' : 'messages',
    key: 'key' in change ? { key: change.key } : {},
    value: value && { ...inVersion(value, version), ...fields },
  };
}

function callOf({ id, change }: Write, { fields, slip }: Flaw): Call {
  const flawed = {
    ...change,
    ...('value' in change && { value: { ...change.value, ...fields } }),
    ...('fields' in change && { fields: { ...change.fields, ...fields } }),
  };
  return { id, change: flawed as Call['change'], slip };
}

function find<Event extends { readonly value: Value }>(
  events: readonly Event[],
  id: number,
): Event {
  const event = events.find(({ value }) => eventOf(value) === id);
  if (event === undefined) throw new Error(`the writer does not see #${id}`);
  return event;
}

async function post(
  { site }: Step,
  path: string,
  token: string,
  body: object,
  flaw: Flaw,
  headers?: Readonly<Record<string, string>>,
): Promise<void> {
  const json = JSON.stringify(body);
  const { status, text } = await site.fetch(path, token, flaw.body?.(json) ?? json, headers);
  if (status >= 300) throw new Error(`${status} ${text}`);
}

type Headers = readonly { readonly key: string; readonly value: Uint8Array | null }[];

function produce({ site }: Step, write: Write, headers: Headers): Promise<unknown> {
  const { topic, key, value } = contentOf(write, {});
  return site.bus.producer.send(topic, {
    partition: site.isShared ? partitionOfRoom(write.room, SHARED_PARTITIONS[topic]) : undefined,
    key: utf8Encode(keyOfRoom(write.room, key.key)),
    value: value && utf8Encode(JSON.stringify(value)),
    headers,
  });
}

interface Source {
  readonly topic: TopicName;
  readonly write: number;
  readonly author: string;
  readonly version: Version;
  readonly headers: Headers;
}

/** One of the last records that a server has written for a user, in any room. As the manual demands, marks are skipped. */
async function sourceOf({ site, id }: Step): Promise<Source | undefined> {
  const topic = id % 3 === 0 ? 'messages' : 'tasks';
  const sources = (await recordsOf(site, topic)).flatMap(({ value, headers }): Source | [] => {
    const texts = new Map(headers.map((it) => [it.key, it.value && utf8Decode(it.value)]));
    const author = texts.get(AUTHOR_HEADER);
    if (!value || !author || texts.has(MARK_HEADER)) return [];
    const { write } = JSON.parse(utf8Decode(value)) as Value;
    const version = texts.get('odradek.version') === '2' ? 2 : 1;
    return site.derived.has(write) ? [] : { topic, write, author, version, headers };
  });
  return sources.at(-1 - (id % 2)) ?? sources[0];
}
