/** Sends damaged inputs over sockets to each parser. Each function uses one connection for a few inputs. */
import * as wire from '@odradek/protocol';
import type { Randomness } from '@odradek/protocol/testing';
import { ConnectionGone } from '../../support/wire-client.ts';
import { mutatedInputs } from '../harness/mutation.ts';
import type { Input, Inputs } from '../harness/target.ts';
import * as v091 from '../inputs/amqp-091.ts';
import * as v1 from '../inputs/amqp-1.ts';
import { patterns } from '../inputs/patterns.ts';
import { selectors } from '../inputs/selectors.ts';
import * as zookeeper from '../inputs/zookeeper.ts';
import { subscribe, withClient } from './kafka.ts';
import { Stranger, type Ports } from './stranger.ts';

const SIZE_MAX = 120 * 1024;
const handshake = { request: wire.saslHandshakeRequest, response: wire.saslHandshakeResponse };
const authenticate = {
  request: wire.saslAuthenticateRequest,
  response: wire.saslAuthenticateResponse,
};

/** One input in fifty is made to be expensive. */
function some<T extends Input>(
  inputs: Inputs<T>,
  randomness: Randomness,
  count: number,
  sizeMax = SIZE_MAX,
): T[] {
  const mutated = mutatedInputs(inputs, randomness, sizeMax);
  const costly = Object.values(inputs.costly ?? {});
  return zookeeper.times(count, () =>
    costly.length > 0 && randomness.oneIn(50)
      ? randomness.pick(costly)(sizeMax)
      : mutated.next().value,
  );
}

const base64 = (text: string): string => Buffer.from(text).toString('base64url');
const LOGINS: Readonly<Record<string, readonly string[]>> = {
  PLAIN: ['\0alice\0secret'],
  'SCRAM-SHA-256': ['n,,n=alice,r=client', `c=biws,r=client,p=${'A'.repeat(43)}=`],
  OAUTHBEARER: [
    `n,,\u0001auth=Bearer ${base64('{"alg":"ES256"}')}.${base64('{"sub":"a"}')}.AAAA\u0001\u0001`,
  ],
};

export const DAMAGED: Readonly<
  Record<string, (ports: Ports, randomness: Randomness) => Promise<void>>
> = {
  'AMQP 1.0': (ports, randomness) =>
    Stranger.ofAmqp1(ports)
      .send(v1.frame(v1.attachSender(0, 'fuzz')), v1.frame(v1.attachReceiver(1, 'fuzz')))
      .send(...some(v1.messages, randomness, 3).map((it, id) => v1.frame(v1.transfer(0, id), it)))
      .send(...some(v1.frameBodies, randomness, 3).map((it) => v1.frame(it)))
      .closeAmqp1(),
  async 'AMQP 0-9-1'(ports, randomness) {
    const stranger = await Stranger.ofAmqp091(ports);
    const frames = [
      ...some(v091.methods, randomness, 2).map((it) => v091.frame(1, it)),
      ...some(v091.headers, randomness, 2).map((it) => v091.publish('amq.headers', 'a', it)),
    ];
    await stranger.send(...(randomness.oneIn(2) ? frames : frames.toReversed())).end();
  },
  selectors: (ports, randomness) =>
    Stranger.ofAmqp1(ports)
      .send(
        ...some(selectors, randomness, 8, SIZE_MAX / 3).flatMap((it, at) => [
          v1.frame(v1.attachReceiver(at, 'fuzz', it)),
          v1.frame(v1.credit(at, 1)),
        ]),
      )
      .closeAmqp1(),
  ZooKeeper(ports, randomness) {
    const closeSession = zookeeper.packet(v1.uint32(-11));
    return Stranger.ofZooKeeper(ports).send(
      ...some(zookeeper.requests, randomness, 20).map(zookeeper.packet),
      closeSession,
    ).closed;
  },
  patterns: ({ kafka }, randomness) =>
    withClient(kafka, async (client) => {
      for (const pattern of some(patterns, randomness, 5, 10_000)) await subscribe(client, pattern);
    }),
  SASL: ({ sasl }, randomness) =>
    withClient(sasl, async (client) => {
      const [mechanism, tokens] = randomness.pick(Object.entries(LOGINS));
      await client.request(handshake, 1, { mechanism });
      for (const token of tokens) {
        const inputs = { wellFormed: () => token, words: [',', '=', '.', '\0', '\u0001', '=3D'] };
        await client.request(authenticate, 2, {
          authBytes: Buffer.from(some(inputs, randomness, 1)[0]!),
        });
      }
    }).catch((error: unknown) => {
      if (!(error instanceof ConnectionGone)) throw error;
    }),
};
