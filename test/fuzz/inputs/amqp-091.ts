/** Creates the methods, content headers and frames of AMQP 0-9-1. */
import type { Randomness } from '@odradek/protocol/testing';
import { writeTable } from '../../../packages/amqp/src/v091/fields.ts';
import { writeMethod } from '../../../packages/amqp/src/v091/frames.ts';
import type { ArgumentsOf, MethodName } from '../../../packages/amqp/src/v091/methods.ts';
import { ByteWriter } from '../../../packages/amqp/src/values/bytes.ts';
import { list, ubyte, type Table, type Value } from '../../../packages/amqp/src/values/value.ts';
import { joined, repeated } from '../harness/mutation.ts';
import type { Inputs } from '../harness/target.ts';
import { anyValue, bytes, uint32 } from './amqp-1.ts';

export const frame = (type: 1 | 2 | 3, payload: Uint8Array, channel = 1): Uint8Array =>
  joined(bytes(type, channel >> 8, channel), uint32(payload.length), payload, bytes(0xce));

export function method<N extends MethodName>(
  name: N,
  values: Partial<ArgumentsOf<N>> = {},
  channel = name.startsWith('connection') ? 0 : 1,
): Uint8Array {
  const writer = new ByteWriter();
  writeMethod(writer, channel, name, values);
  return writer.take();
}

function encoded(table: Table): Uint8Array {
  const writer = new ByteWriter();
  writeTable(writer, table);
  return writer.take();
}

const headerWith = (table: Uint8Array, bodyBytes = 0): Uint8Array =>
  joined(bytes(0, 60, 0, 0), uint32(0), uint32(bodyBytes), bytes(0x20, 0), table);

export const header = (table: Table, bodyBytes = 0): Uint8Array =>
  headerWith(encoded(table), bodyBytes);

export const publish = (exchange: string, routingKey: string, content: Uint8Array): Uint8Array =>
  joined(method('basic.publish', { exchange, routingKey }), frame(2, content));

/** The server answers with connection.open-ok at the end. */
export const OPENING = joined(
  bytes(0x41, 0x4d, 0x51, 0x50, 0, 0, 9, 1),
  method('connection.start-ok', { mechanism: 'PLAIN', response: Buffer.from('\0guest\0guest') }),
  method('connection.tune-ok'),
  method('connection.open', { virtualHost: '/' }),
);

const anyTable = (randomness: Randomness): Table =>
  new Map(
    ['a', 'CC', 'x-match', 'x-stream-offset']
      .filter(() => randomness.oneIn(3))
      .map((name) => [name, anyValue(randomness)]),
  );

const WORDS = [...'VtbSxFADT'].map((code) => bytes(code.charCodeAt(0)));

export const methods: Inputs<Uint8Array> = {
  wellFormed(randomness) {
    const [queue, exchange, table] = ['fuzz', 'amq.headers', anyTable(randomness)];
    const whole = randomness.pick([
      method('queue.declare', { queue, passive: true, arguments: table }),
      method('exchange.declare', { exchange: 'fuzz', type: 'topic', arguments: table }),
      method('queue.bind', { queue, exchange, routingKey: '#.a.*', arguments: table }),
      method('queue.unbind', { queue, exchange, arguments: table }),
      method('basic.consume', { queue, arguments: table }),
      method('basic.qos', { prefetchCount: 5 }),
      method('basic.nack', { multiple: true, requeue: true }),
      method(
        randomness.pick(['tx.select', 'tx.commit', 'confirm.select', 'basic.recover'] as const),
      ),
    ]);
    return whole.subarray(7, -1);
  },
  words: WORDS,
};

const arrayOf = (item: Uint8Array, size: number): Uint8Array => {
  const items = repeated(item, size / item.length);
  return headerWith(
    joined(uint32(items.length + 7), bytes(1, 0x61, 0x41), uint32(items.length), items),
  );
};

export const headers: Inputs<Uint8Array> = {
  wellFormed: (randomness) => header(anyTable(randomness)),
  words: WORDS,
  costly: {
    'items of one byte': (size) => arrayOf(bytes(0x56), Math.min(size, 65_000)),
    decimals: (size) => arrayOf(bytes(0x44, 0, 0, 0, 0, 1), size),
    'empty tables': (size) => arrayOf(bytes(0x46, 0, 0, 0, 0), size),
    'nested arrays': (size) => arrayOf(bytes(0x41, 0, 1, 0, 0), size),
    'many headers': (size) =>
      header(new Map(Array.from({ length: size / 7 }, (_, at) => [at.toString(36), ubyte(1)]))),
    'many routing keys': (size) =>
      header(
        new Map<string, Value>([
          ['CC', list(Array.from({ length: size / 9 }, (_, at) => at.toString(36)))],
        ]),
      ),
  },
};
