/** The app under test, in two versions. The first has prices in euros, and the second in cents. */
import type { Topic } from '@odradek/client';
import { defineApp, mutation, refuse, topic } from '@odradek/rooms';
import type {
  App,
  HandledChange,
  HandledErasure,
  HandledWrite,
  Mutation,
  RowTransaction,
} from '@odradek/rooms';
import { z } from 'zod';
import type { Change, Value, Version } from './room.ts';

export const TOPICS = ['messages', 'tasks'] as const;
export type TopicName = (typeof TOPICS)[number];
export type Topics = Readonly<Record<TopicName, Topic<string, unknown, string, Value>>>;

/** If the servers share them. Two shares then have the same partition of the tasks. */
export const SHARED_PARTITIONS = { messages: 6, tasks: 3 };

/** The task that was written last. */
export const LATEST = { index: 'byWrite', order: 'desc', limit: 1 } as const;

export const BACKEND_KEY = 'k'.repeat(40);
export const RECORD_BYTES = 4096;
const RECORDS_PER_SECOND = 20;
export const BURST = 10 * RECORDS_PER_SECOND;
/** The write rules always throw on a value with this text. */
export const POISON = 'poison';
/** An endless loop would freeze the test together with the server, so it gives up, and its call is then accepted. */
const ENDLESS_STEPS = 300_000;

const FIELDS = { write: z.number(), text: z.string(), price: z.number() };

/** The servers' schema changes the text. If its output were stored, pages would show the mark. */
const MARK = '!';
const SERVER_SCHEMA = z.object({ ...FIELDS, text: z.string().transform((text) => text + MARK) });

/** Undoes the servers' schema. */
export const asWritten = (value: Value): Value => ({
  ...value,
  text: value.text.slice(0, -MARK.length),
});

export const unitOf = (version: Version): number => (version === 1 ? 1 : 100);

/** A value of the model, as the code of a version writes it. */
export const inVersion = <V extends Partial<Value>>(value: V, version: Version): V =>
  typeof value.price === 'number' ? { ...value, price: value.price * unitOf(version) } : value;

function toCents(euros: unknown): number {
  if (typeof euros !== 'number') throw new TypeError('the price is no number');
  return euros * 100;
}

export function topicsOf(version: Version, schema: z.ZodType, isShared = false): Topics {
  const migrate = { 2: { convert: { price: toCents } } };
  const options = { value: schema, ...(version === 2 && { version, migrate }) };
  return {
    messages: topic('messages', {
      keep: 'forever',
      partitions: isShared ? SHARED_PARTITIONS.messages : 1,
      ...options,
    }),
    tasks: topic('tasks', {
      keep: 'latest',
      partitions: isShared ? SHARED_PARTITIONS.tasks : 1,
      indexes: { byWrite: ['write'] },
      ...options,
    }),
  } as Topics;
}

/** Readers keep unknown fields, so that a stored one shows. */
export const readerTopics = (version: Version): Topics => topicsOf(version, z.looseObject(FIELDS));

export interface Call {
  readonly id: number;
  readonly change: Extract<Change, { key: string }>;
  readonly slip?: keyof typeof SLIPS | undefined;
}

type Transaction = RowTransaction<Value>;

/** Each comes after the mutation has made its change. */
export const SLIPS = {
  /** The call's id chooses the keyword: `await` before a function, `return` before `refuse`, or `await` before a read. */
  forgottenKeyword(tx: Transaction, id: number): Promise<unknown> | void {
    if (id % 4 === 1) return tx.get('other').then(() => void refuse('a dropped refusal'));
    if (id % 4 === 3) {
      void tx.get('other');
      return tx.count();
    }
    const late = { write: 0, text: 'late', price: 0 };
    const copy = async (): Promise<void> => tx.set('late', (await tx.get('other')) ?? late);
    copy().catch(() => {});
  },
  async loop(tx: Transaction): Promise<void> {
    for (let step = 0; tx.isServer && step < ENDLESS_STEPS; step++) await tx.get('other');
  },
  exception(): never {
    throw new TypeError('a slip in a mutation');
  },
};

export function mutationOf({ tasks }: Topics, version: Version): Mutation<Call> {
  async function run(tx: Transaction, { id, change, slip }: Call): Promise<unknown> {
    const { key } = change;
    const row = change.type === 'set' ? change.value : await tx.get(key);
    if (change.type === 'set') await tx.set(key, inVersion(change.value, version));
    else if (change.type === 'update') await tx.update(key, inVersion(change.fields, version));
    else if (change.type === 'delete') await tx.delete(key);
    else {
      const other = (await tx.list()).get(change.to);
      if (!row) return refuse('a row is missing');
      await tx.set(key, { ...row, write: id, price: row.price! - unitOf(version) });
      if (other) await tx.update(change.to, { write: id, price: other.price! + unitOf(version) });
      else await tx.set(change.to, { write: id, text: `(${id}:${id})`, price: unitOf(version) });
    }
    if (slip !== undefined) await SLIPS[slip](tx, id);
    return row;
  }
  return mutation('change', { topic: tasks, args: 'json', run } as never) as Mutation;
}

/** What the app keeps outside of its rooms. */
export interface Database {
  hasRight(user: string, room: string): boolean;
  index(topic: TopicName, write: HandledWrite<Value>, version: Version): void;
  list(write: HandledChange<Value>): void;
  unlist(erasure: HandledErasure): void;
  unindex(topic: TopicName, erasure: HandledErasure): void;
}

/** Only the other release admits the first of these users, and only the usual one the second. */
export const NEWCOMER = 'newcomer';
export const VETERAN = 'veteran';

/** The other release also hides the prices of tasks, and has closed both topics to the writes of pages. */
export function appOf(
  version: Version,
  database: Database,
  isShared: boolean,
  isOtherRelease = false,
): App {
  const topics = topicsOf(version, SERVER_SCHEMA, isShared);
  const write = (_: unknown, { value }: { readonly value: Value | null }): boolean => {
    if (value?.text === POISON + MARK) throw new TypeError('a slip in a rule');
    return true;
  };
  const handlerOf = (name: TopicName) => ({
    topic: name,
    from: 'earliest' as const,
    attempts: 3,
    handle: (handled: HandledWrite<Value>) => database.index(name, handled, version),
    onErased: (erasure: HandledErasure) => database.unindex(name, erasure),
  });
  return defineApp({
    topics: Object.values(topics),
    authenticate: (_, { token }) => (token === undefined ? undefined : { id: token }),
    rooms: {
      ':name': {
        read: ({ id }, { name }) =>
          id !== (isOtherRelease ? VETERAN : NEWCOMER) && database.hasRight(id, name),
        write: { messages: write, tasks: write },
        edit: { messages: () => true },
        remove: { messages: () => true },
        mutations: [mutationOf(topics, version)],
        streams: true,
        presence: true,
        ...(isOtherRelease && {
          write: {},
          mutations: [],
          view: { tasks: () => ({ except: ['price'] }) },
        }),
      },
    },
    handlers: {
      messages: handlerOf('messages'),
      tasks: handlerOf('tasks'),
      lists: {
        topic: 'tasks',
        previous: true,
        attempts: 3,
        handle: (change: HandledChange<Value>) => database.list(change),
        onErased: (erasure: HandledErasure) => database.unlist(erasure),
      },
    },
    backendKeys: [BACKEND_KEY],
    limits: { recordBytes: RECORD_BYTES, user: { recordsPerSecond: RECORDS_PER_SECOND } },
  });
}
