/**
 * An outbox keeps each record locally until a server has accepted it. These tests check that the outbox looks up the
 * partition's leader again after a lost connection, and that it waits for a topic that the server is still creating.
 */
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { Cluster } from '../cluster/cluster.ts';
import { ConnectionLost } from '../errors/errors.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { Upstream } from './upstream.ts';

const batch = { topic: 't', partition: 0, bytes: new Uint8Array(1) };

/**
 * Creates a cluster whose first requests fail, because the connection is lost. `times` is the number of these requests.
 */
function clusterThatLoses(times: number) {
  let isKnown = true;
  return {
    host: new FakeBroker().host,
    leaderOf: () => (isKnown ? 1 : undefined),
    forgetLeaders: () => (isKnown = false),
    metadata: () => Promise.resolve((isKnown = true)),
    ask() {
      if (times-- > 0) return Promise.reject(new ConnectionLost('cut'));
      const partitionResponses = [{ index: 0, errorCode: 0, baseOffset: 5 }];
      return Promise.resolve({ responses: [{ name: 't', partitionResponses }] });
    },
  } as unknown as Cluster;
}

it('an outbox sender looks up the leader again after a lost connection', async () => {
  const upstream = new Upstream(clusterThatLoses(2));
  for (let attempt = 0; attempt < 2; attempt++)
    expect(await upstream.produce([batch])).toMatchObject([{ is: 'failed', isUncertain: true }]);
  expect(await upstream.produce([batch])).toEqual([{ is: 'sent', baseOffset: 5 }]);
});

it('an outbox sender waits a moment for a topic that the server is creating', async () => {
  const broker = new FakeBroker();
  const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'seed', port: 9092 }] });
  broker.errors.set('Metadata', [ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE]);
  const survey = new Upstream(cluster).survey(['t'], true);
  const { topics } = await broker.clock.runUntil(survey);
  expect(topics.get('t')).toMatchObject({ errorCode: 0, partitionCount: 1 });
  expect(broker.clock.monotonicMs()).toBeLessThan(200);
});
