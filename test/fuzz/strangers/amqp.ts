/** Small inputs of AMQP that ask for much memory or work. */
import { setTimeout } from 'node:timers/promises';
import { composite } from '../../../packages/amqp/src/v1/frames.ts';
import { Section } from '../../../packages/amqp/src/v1/sections.ts';
import {
  described,
  list,
  mapOf,
  uint,
  type Value,
} from '../../../packages/amqp/src/values/value.ts';
import { encodeValue } from '../../../packages/amqp/src/values/write-value.ts';
import { joined, repeated } from '../harness/mutation.ts';
import * as v091 from '../inputs/amqp-091.ts';
import {
  BEGIN,
  OPENING,
  attachReceiver,
  attachSender,
  credit,
  frame,
  messages,
  raw,
  transfer,
  zeroWidthArray,
} from '../inputs/amqp-1.ts';
import { selectors } from '../inputs/selectors.ts';
import { times } from '../inputs/zookeeper.ts';
import { Stranger, type Ports, type Scenario } from './stranger.ts';

const KIB = 1024;
const { method } = v091;
/** Link 0 has got the outcome of a message. */
const DISPOSITION = Uint8Array.of(0, 0x53, 0x15);

function framesOf(message: Uint8Array): Uint8Array[] {
  const count = Math.ceil(message.length / (120 * KIB));
  return times(count, (at) =>
    frame(transfer(0, 0, at < count - 1), message.subarray(at * 120 * KIB, (at + 1) * 120 * KIB)),
  );
}

async function fill(ports: Ports, queue: string, count: number, text: string): Promise<void> {
  const message = joined(
    encodeValue(described(Section.APPLICATION_PROPERTIES, mapOf([['text', text]]))),
    encodeValue(described(Section.VALUE, `in ${queue}`)),
  );
  const frames = times(count, () => framesOf(message)).flat();
  await Stranger.ofAmqp1(ports)
    .send(frame(attachSender(0, queue)), ...frames)
    .closeAmqp1();
}

/** Resolves when the broker has handled the earlier methods of channel 1. */
const handled = (stranger: Stranger): Promise<void> =>
  stranger.send(method('basic.cancel', { consumerTag: 'all handled' })).receives('all handled');

/** These take little time, so `npm run test:system` runs them. */
export const SHORT_AMQP_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'arrays of items without bytes'({ amqp }) {
    const flow = frame(described(0x13, list([raw(zeroWidthArray(249_000))])));
    using stranger = new Stranger(amqp).send(OPENING, repeated(flow, 100));
    await stranger.receives('items');
  },
  async 'a long LIKE selector'(ports) {
    await fill(ports, 'long', 1, 'a'.repeat(200 * KIB));
    const selector = selectors.costly!['a long LIKE pattern']!(120 * KIB);
    using stranger = Stranger.ofAmqp1(ports).send(
      frame(attachReceiver(0, 'long', selector)),
      frame(credit(0, 1)),
    );
    await stranger.receives('needs more than 2000000 steps');
    // The message is still there for a consumer with an ordinary selector.
    await stranger
      .send(frame(attachReceiver(1, 'long', "text LIKE '%a'")), frame(credit(1, 1)))
      .receives('in long');
  },
  async 'a credit that is not a number'(ports) {
    const linkCredit: Value = { type: 'double', value: Number.NaN };
    using stranger = Stranger.ofAmqp1(ports).send(
      frame(composite('flow', { incomingWindow: uint(1), linkCredit })),
    );
    await stranger.receives('not an unsigned integer');
  },
  async 'links with long selectors'(ports) {
    const selector = `text LIKE '${'a'.repeat(100 * KIB)}'`;
    using stranger = Stranger.ofAmqp1(ports).send(
      ...times(20, (at) => frame(attachReceiver(at, 'long', selector))),
    );
    await stranger.receives('links of this connection need more than');
  },
  async 'many routing keys and many wildcards'(ports) {
    using stranger = await Stranger.ofAmqp091(ports);
    stranger.send(method('exchange.declare', { exchange: 'wild', type: 'topic' }));
    for (let at = 0; at < 8; at++)
      stranger.send(
        method('exchange.bind', {
          destination: 'amq.fanout',
          exchange: 'wild',
          routingKey: `#${'.*'.repeat(60)}.${at}.b`,
        }),
      );
    const keys = list(times(400, (at) => `${'a.'.repeat(120)}${at}`));
    await stranger
      .send(v091.publish('wild', '', v091.header(new Map([['CC', keys]]))))
      .receives('needs more than 2000000 steps');
  },
  async 'a binding with long arguments'(ports) {
    using stranger = await Stranger.ofAmqp091(ports);
    const table = new Map([['a', 'x'.repeat(120 * KIB)]]);
    await stranger
      .send(
        method('exchange.bind', {
          destination: 'amq.fanout',
          exchange: 'amq.headers',
          arguments: table,
        }),
      )
      .receives('may have 262144 bytes');
  },
};

export const LONG_AMQP_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'many selectors and many waiting messages'(ports) {
    await fill(ports, 'waiting', 20, 'a'.repeat(2 * KIB));
    await fill(ports, 'waiting', 1, 'wanted');
    const selector = `text = 'wanted' OR text LIKE '%${'a'.repeat(100)}b'`;
    using stranger = Stranger.ofAmqp1(ports);
    for (let at = 0; at < 20; at++)
      stranger.send(frame(attachReceiver(at, 'waiting', selector)), frame(credit(at, 1)));
    await stranger.receives('in waiting');
  },
  async 'messages with as many items and bytes as possible'(ports) {
    for (const create of Object.values(messages.costly!))
      for (const size of [60 * KIB, 180 * KIB, 1_000 * KIB]) {
        using stranger = Stranger.ofAmqp1(ports).send(
          frame(attachSender(0, 'large')),
          ...framesOf(create(size)),
        );
        await stranger.receives(DISPOSITION);
      }
    using reader = Stranger.ofAmqp1(ports).send(
      frame(attachReceiver(0, 'large')),
      frame(credit(0, 1_000)),
    );
    await fill(ports, 'large', 1, '');
    await reader.receives('in large');
  },
  async 'sessions on many connections'({ amqp }) {
    const sessions = joined(...times(2_047, (channel) => frame(BEGIN, undefined, channel)));
    const strangers = times(40, () => new Stranger(amqp).send(OPENING, sessions));
    await Promise.any(strangers.map((it) => it.receives('of this server need more than')));
    await Promise.all(strangers.map((it) => it.closeAmqp1()));
  },
  async 'readers of a topic'(ports) {
    await fill(ports, '/topics/read', 1, '');
    using stranger = Stranger.ofAmqp1(ports).send(
      ...times(1_100, (at) => frame(attachReceiver(at, '/topics/read'))),
    );
    await stranger.receives('links of this connection need more than');
    await stranger.closeAmqp1();
    // The readers close after their connection, and that time belongs to this scenario.
    await setTimeout(1_500);
  },
  async 'a message in frames of one byte'(ports) {
    const part = frame(transfer(0, 0, true), Uint8Array.of(0));
    using stranger = Stranger.ofAmqp1(ports).send(
      frame(attachSender(0, 'large')),
      repeated(part, 400_000),
      frame(transfer(0)),
    );
    await stranger.receives(DISPOSITION);
  },
  async 'incomplete messages on many connections'(ports) {
    const parts = times(3, (at) =>
      joined(
        frame(attachSender(at, 'large')),
        repeated(frame(transfer(at, at, true), new Uint8Array(120 * KIB)), 130),
      ),
    );
    const strangers = times(7, () => Stranger.ofAmqp1(ports).send(...parts));
    await Promise.any(strangers.map((it) => it.receives('of this server need more than')));
    await Promise.all(strangers.map((it) => it.closeAmqp1()));
  },
  async 'a transaction of large tables'(ports) {
    using stranger = await Stranger.ofAmqp091(ports);
    const message = v091.publish(
      'amq.direct',
      'nobody',
      v091.headers.costly!['empty tables']!(120 * KIB),
    );
    await handled(stranger.send(method('tx.select'), repeated(message, 50), method('tx.commit')));
  },
  async 'a transaction of many messages'(ports) {
    using stranger = await Stranger.ofAmqp091(ports);
    const message = v091.publish('', 'large', v091.header(new Map()));
    await handled(
      stranger.send(method('tx.select'), repeated(message, 100_000), method('tx.commit')),
    );
  },
  async 'headers with as many items as possible'(ports) {
    for (const create of Object.values(v091.headers.costly!)) {
      using stranger = await Stranger.ofAmqp091(ports);
      await stranger
        .send(repeated(v091.publish('', 'large', create(120 * KIB)), 4), method('connection.close'))
        .end();
    }
  },
};
