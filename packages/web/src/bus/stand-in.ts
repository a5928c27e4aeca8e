/** Takes the calls on a bus whose client is still being loaded. Only a bus with rooms can be in that state. */
import type { Bus, Consumer, Producer } from '@odradek/client';
import { asTopic, toRecord } from '@odradek/client/outgoing';
import { asyncIterator } from '@odradek/ports';

export type EarlyCalls = Pick<
  Bus,
  'admin' | 'producer' | 'send' | 'consume' | 'queue' | 'newConsumer'
>;
type Members = Record<PropertyKey, (...values: unknown[]) => unknown>;

const IDLE = { value: 'idle', context: { failures: 0 } };
const ENCODED = { encode: (bytes: unknown) => bytes as Uint8Array, decode: () => {} };
const UNUSED_CONSUMER: Partial<Consumer> = {
  ...{ assignment: [], paused: [], membership: undefined, joined: undefined, memberId: '' },
  ...{ isAssigned: () => false, position: () => undefined, lag: () => undefined },
  ...{ take: () => undefined, more: () => undefined },
};

/** @param subscribe - to the changes of the client's status */
export function earlyCalls(
  opening: Promise<Bus>,
  subscribe: Producer['status']['subscribe'],
): EarlyCalls {
  let real: Producer['status'] | undefined;
  const getSnapshot = (): object => real?.getSnapshot() ?? IDLE;
  const hasTag = (tag: 'accepts'): boolean => real?.hasTag(tag) ?? tag === 'accepts';
  const unused = { bufferedBytes: 0, status: { subscribe, getSnapshot, hasTag } } as Producer;
  return {
    admin: standIn(opening, ({ admin }) => admin),
    producer: standIn(opening, ({ producer }) => ((real = producer.status), producer), unused),
    consume: (from, options) => standIn(opening, (bus) => bus.consume(from, options)),
    queue: (from, options) => standIn(opening, (bus) => bus.queue(from, options)),
    newConsumer: (options) => standIn(opening, (bus) => bus.newConsumer(options), UNUSED_CONSUMER),
    async send(to, message, options) {
      // The caller may change the message while the client is loaded.
      const encoding = toRecord(to, message);
      const record = encoding instanceof Promise ? await encoding : encoding;
      const bytes = { ...asTopic(to), key: ENCODED, value: ENCODED, tombstones: true };
      return (await opening).send<unknown, unknown>(bytes, record, options);
    },
  };
}

/**
 * Stands for a part of something that is still being loaded, and is that part afterwards. Until then a call waits for
 * `loading` itself, so calls on all parts keep their order. Its result can be awaited or iterated over.
 *
 * @param known - the members that must answer at once, as they are in a new object
 */
function standIn<Whole, T extends object>(
  loading: Promise<Whole>,
  partOf: (whole: Whole) => T,
  known: Partial<T> = {},
): T {
  let part: Members | undefined;
  const real = (whole: Whole): Members => (part ??= partOf(whole) as Members);
  // Each call rejects with the error.
  loading.then(real).catch(() => {});
  const iterator = (of: unknown): object => (of as Members)[asyncIterator]!() as object;
  return new Proxy(known as Members, {
    get(_, name) {
      const member = (part ?? (known as Members))[name];
      if (part) return typeof member === 'function' ? member.bind(part) : member;
      // On Hermes, `for await` asks for `Symbol.iterator` first.
      if (name in known || name === 'then' || name === Symbol.iterator) return member;
      if (name === asyncIterator) return () => standIn(loading, (it) => iterator(real(it)));
      return (...values: unknown[]) => {
        const result = loading.then((whole) => real(whole)[name]!(...values));
        return Object.assign(result, { [asyncIterator]: () => standIn(result, iterator) });
      };
    },
  }) as T;
}
