/** Creates the values, messages and frames of AMQP 1.0. */
import type { Randomness } from '@odradek/protocol/testing';
import { composite } from '../../../packages/amqp/src/v1/frames.ts';
import { Section } from '../../../packages/amqp/src/v1/sections.ts';
import {
  described,
  list,
  long,
  mapOf,
  symbol,
  timestamp,
  ubyte,
  uint,
} from '../../../packages/amqp/src/values/value.ts';
import type { Value } from '../../../packages/amqp/src/values/value.ts';
import { encodeValue, symbols } from '../../../packages/amqp/src/values/write-value.ts';
import { joined, repeated } from '../harness/mutation.ts';
import type { Inputs } from '../harness/target.ts';

export const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
export const uint32 = (value: number): Uint8Array =>
  bytes(value >>> 24, value >>> 16, value >>> 8, value);

/** A list, a map or an array with a size of four bytes. */
const sized = (code: number, count: number, content: Uint8Array): Uint8Array =>
  joined(bytes(code), uint32(content.length + 4), uint32(count), content);
const listOf = (item: Uint8Array, size: number): Uint8Array => {
  const count = Math.floor(size / item.length);
  return sized(0xd0, count, repeated(item, count));
};
/** Inserts encoded bytes where a value is expected. */
export const raw = (encoded: Uint8Array): Value => ({
  type: 'encoded',
  code: encoded[0]!,
  bytes: encoded.subarray(1),
  items: [],
});

/** Ten bytes that stand for `count` numbers. */
export const zeroWidthArray = (count: number): Uint8Array => sized(0xf0, count, bytes(0x43));

const SCALARS: readonly Value[] = [
  null,
  true,
  'text',
  'é😀',
  bytes(1, 2),
  ubyte(7),
  uint(70_000),
  long(-5),
  timestamp(1e12),
  symbol('s'),
  { type: 'double', value: 1.5 },
  { type: 'char', value: 0x41 },
  { type: 'uuid', value: '01234567-89ab-cdef-0123-456789abcdef' },
  symbols(['a', 'b']),
  raw(zeroWidthArray(3)),
  raw(bytes(0x74, 1, 2, 3, 4)),
];

export function anyValue(randomness: Randomness, depth = 2): Value {
  if (depth === 0 || randomness.oneIn(2)) return randomness.pick(SCALARS);
  const items = Array.from({ length: randomness.below(4) }, () => anyValue(randomness, depth - 1));
  return randomness.pick([
    list(items),
    mapOf(items.map((it, at) => [`k${at}`, it])),
    described(1, list(items)),
  ]);
}

export const COSTLY_VALUES: Readonly<Record<string, (size: number) => Uint8Array>> = {
  'an array of items without bytes': () => zeroWidthArray(249_000),
  'many such arrays': (size) => listOf(zeroWidthArray(1_000), size),
  'nested arrays': (size) => {
    let value = joined(bytes(0xb0), uint32(size), new Uint8Array(size));
    for (let depth = 0; depth < 60; depth++) value = sized(0xf0, 1, value);
    return value;
  },
  'nested descriptors': (size) => new Uint8Array(size),
  'a tree of descriptors': (size) => {
    let value = bytes(0x45);
    while (2 * value.length < size) value = joined(bytes(0), value, value);
    return value;
  },
  'empty lists': (size) => listOf(bytes(0x45), size),
  'described values': (size) => listOf(bytes(0, 0x40, 0x40), size),
  UUIDs: (size) => listOf(joined(bytes(0x98), new Uint8Array(16)), size),
  'bytes in a list': (size) => encodeValue(list([new Uint8Array(size)])),
  'control characters in a list': (size) => encodeValue(list(['\u0001'.repeat(size)])),
  'a large map': (size) =>
    encodeValue(mapOf(Array.from({ length: size / 8 }, (_, at) => [at.toString(36), ubyte(1)]))),
};

const WORDS = [
  ...[0x00, 0x40, 0x45, 0x82, 0xa1, 0xb0, 0xc0, 0xc1, 0xd0, 0xe0, 0xf0].map((code) => bytes(code)),
  zeroWidthArray(2 ** 31),
  encodeValue({ type: 'double', value: Number.NaN }),
];

const costlyIn = (
  wrap: (value: Value) => Value,
  place = '',
): Record<string, (size: number) => Uint8Array> =>
  Object.fromEntries(
    Object.entries(COSTLY_VALUES).map(([name, create]) => [
      name + place,
      (size) => encodeValue(wrap(raw(create(size)))),
    ]),
  );

export const messages: Inputs<Uint8Array> = {
  wellFormed(randomness) {
    const value = (): Value => anyValue(randomness);
    const sections = [
      described(Section.HEADER, list([true, ubyte(4), randomness.oneIn(4) ? value() : null])),
      described(Section.ANNOTATIONS, mapOf([['x-opt-a', value()]], symbol)),
      described(Section.PROPERTIES, list(Array.from({ length: randomness.below(13) }, value))),
      described(
        Section.APPLICATION_PROPERTIES,
        mapOf([
          ['text', value()],
          ['CC', value()],
        ]),
      ),
      randomness.pick([
        described(Section.DATA, bytes(1, 2, 3)),
        described(Section.VALUE, value()),
        described(Section.SEQUENCE, list([value()])),
      ]),
    ];
    return joined(
      bytes(),
      ...sections.filter(() => !randomness.oneIn(4)).map((it) => encodeValue(it)),
    );
  },
  words: WORDS,
  costly: {
    ...costlyIn((value) => described(Section.VALUE, value), ' as the body'),
    'many properties': costlyIn((value) => described(Section.APPLICATION_PROPERTIES, value))[
      'a large map'
    ]!,
    'long properties': (size) =>
      encodeValue(
        described(
          Section.APPLICATION_PROPERTIES,
          mapOf(
            Array.from(
              { length: 4_000 },
              (_, at) => [String(at), list(['a'.repeat(size / 5_000)])] as const,
            ).slice(0, size / 20),
          ),
        ),
      ),
    'many sections': (size) => repeated(encodeValue(described(Section.DATA, bytes())), size / 5),
    'a long binary id': (size) =>
      encodeValue(described(Section.PROPERTIES, list([repeated(bytes(0xff), size)]))),
  },
};

export const frame = (body: Value | Uint8Array, payload = bytes(), channel = 0): Uint8Array => {
  const content = joined(body instanceof Uint8Array ? body : encodeValue(body), payload);
  return joined(uint32(8 + content.length), bytes(2, 0, channel >> 8, channel), content);
};

export const OPENING = joined(
  bytes(0x41, 0x4d, 0x51, 0x50, 0, 1, 0, 0),
  frame(composite('open', { containerId: 'x' })),
);
const WINDOW = { nextOutgoingId: uint(0), incomingWindow: uint(1e6), outgoingWindow: uint(1e6) };
export const BEGIN = composite('begin', WINDOW);

export const attachSender = (handle: number, address: string): Value =>
  composite('attach', {
    name: `s${handle}`,
    handle: uint(handle),
    role: false,
    target: composite('target', { address }),
  });

export const attachReceiver = (handle: number, address: string, selector = ''): Value => {
  const filter = mapOf([['selector', described(0x468c00000004, selector)]], symbol);
  return composite('attach', {
    name: `r${handle}`,
    handle: uint(handle),
    role: true,
    source: composite('source', { address, filter }),
  });
};

export const credit = (handle: number, count: number): Value =>
  composite('flow', { ...WINDOW, handle: uint(handle), linkCredit: uint(count) });

export const transfer = (handle: number, id = 0, more = false): Value =>
  composite('transfer', { handle: uint(handle), deliveryId: uint(id), more });

/** The bodies of frames, for a session in which link 0 sends and link 1 receives. */
export const frameBodies: Inputs<Uint8Array> = {
  wellFormed(randomness) {
    const address = randomness.pick([
      '/queues/fuzz',
      '/topics/fuzz',
      '/exchanges/amq.topic/a.b',
      '/management',
      '',
    ]);
    const body = randomness.pick([
      attachSender(2, address),
      attachReceiver(3, address, "text LIKE '%a'"),
      credit(1, 5),
      composite('flow', {
        ...WINDOW,
        handle: uint(1),
        linkCredit: anyValue(randomness),
        drain: true,
        echo: true,
      }),
      composite('disposition', {
        role: true,
        first: uint(0),
        last: anyValue(randomness),
        state: composite('accepted'),
      }),
      composite('detach', { handle: uint(randomness.below(4)), closed: true }),
      transfer(0, 0, randomness.oneIn(4)),
      transfer(0),
    ]);
    return joined(encodeValue(body), messages.wellFormed(randomness));
  },
  words: WORDS,
  costly: costlyIn((value) => described(0x13, list([value]))),
};
