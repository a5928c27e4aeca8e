/**
 * Sends expensive and damaged inputs to a broker with a heap of 256 MB, while other clients measure their longest wait.
 * The rounds are the seconds of damaged inputs for each parser.
 */
import { seeded } from '@odradek/protocol/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { LONG_AMQP_SCENARIOS, SHORT_AMQP_SCENARIOS } from './amqp.ts';
import { DAMAGED } from './damaged.ts';
import { LONG_KAFKA_SCENARIOS, SHORT_KAFKA_SCENARIOS } from './kafka.ts';
import { OtherClients } from './other-clients.ts';
import { useSmallBroker } from './small-broker.ts';
import { LONG_ZOOKEEPER_SCENARIOS, SHORT_ZOOKEEPER_SCENARIOS, largestMulti } from './zookeeper.ts';

const WAIT_MS_MAX = 200;
/** A multi is atomic, so it cannot take turns. As in ZooKeeper, only the size of the request limits it. */
const MULTI_WAIT_MS_MAX = 600;
const broker = useSmallBroker();
const { seeds, rounds: seconds, report } = campaign('strangers', 10);
const scenarios = {
  ...SHORT_AMQP_SCENARIOS,
  ...LONG_AMQP_SCENARIOS,
  ...SHORT_ZOOKEEPER_SCENARIOS,
  ...LONG_ZOOKEEPER_SCENARIOS,
  ...SHORT_KAFKA_SCENARIOS,
  ...LONG_KAFKA_SCENARIOS,
};

let others: OtherClients;
let waitMsMax = 0;
let connections = 0;
beforeAll(async () => {
  others = new OtherClients(broker.ports(), broker.pid());
  await others.takeLongest();
});
afterAll(async () => {
  await others.stop();
  report({ connections, waitMsMax });
});

async function expectOthersServed(during: string, limitMs = WAIT_MS_MAX): Promise<void> {
  expect(broker.defects()).toEqual([]);
  const { waitMs, workMs } = await others.takeLongest();
  if (limitMs === WAIT_MS_MAX) waitMsMax = Math.max(waitMsMax, waitMs);
  process.stdout.write(`waited ${waitMs} ms, the broker worked ${workMs} ms: ${during}\n`);
  expect(waitMs).toBeLessThan(limitMs);
}

it.each(Object.entries(scenarios))('other clients are served during %s', async (name, scenario) => {
  await scenario(broker.ports());
  await expectOthersServed(name);
});

for (const [name, send] of Object.entries(DAMAGED))
  it.each(seeds)(
    `other clients are served during damaged inputs for ${name} (seed %d)`,
    async (seed) => {
      const randomness = seeded(seed);
      for (
        const endMs = performance.now() + 1_000 * seconds;
        performance.now() < endMs;
        connections++
      )
        await send(broker.ports(), randomness);
      await expectOthersServed(`damaged inputs for ${name}`);
    },
  );

it('other clients are served after the largest multi of ZooKeeper', async () => {
  await largestMulti(broker.ports());
  await expectOthersServed('the largest multi', MULTI_WAIT_MS_MAX);
});
