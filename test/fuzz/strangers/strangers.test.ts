/**
 * Sends expensive and damaged inputs to a broker with a small heap, which must refuse them and go on. The campaign
 * `strangers` sends many more, and also measures how long other clients wait.
 */
import { seeded } from '@odradek/protocol/testing';
import { expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { SHORT_AMQP_SCENARIOS } from './amqp.ts';
import { DAMAGED } from './damaged.ts';
import { SHORT_KAFKA_SCENARIOS } from './kafka.ts';
import { useSmallBroker } from './small-broker.ts';
import { SHORT_ZOOKEEPER_SCENARIOS } from './zookeeper.ts';

const broker = useSmallBroker();
const { seeds, rounds } = campaign('strangers', 4);
const scenarios = {
  ...SHORT_AMQP_SCENARIOS,
  ...SHORT_ZOOKEEPER_SCENARIOS,
  ...SHORT_KAFKA_SCENARIOS,
};

it.each(Object.entries(scenarios))('a broker refuses %s', async (_, scenario) => {
  await scenario(broker.ports());
  expect(broker.defects()).toEqual([]);
});

it.each(seeds)('a broker survives damaged inputs for each parser (seed %d)', async (seed) => {
  const randomness = seeded(seed);
  for (const send of Object.values(DAMAGED))
    for (let round = 0; round < rounds; round++) await send(broker.ports(), randomness);
  expect(broker.defects()).toEqual([]);
});
