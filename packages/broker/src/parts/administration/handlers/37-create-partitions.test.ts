import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { api } from '../../../testing/api.ts';
import { startTestBroker } from '../../../testing/test-broker.ts';

it('CreatePartitions refuses to extend the topic of a coordinator, because groups would move to other partitions', async () => {
  const { broker, connect, stop } = await startTestBroker({
    config: { 'offsets.topic.num.partitions': '2' },
  });
  const client = connect();
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['readers'] });
  const { results } = await client.request(api.createPartitions, 3, {
    topics: [{ name: '__consumer_offsets', count: 3, assignments: null }],
    timeoutMs: 1_000,
    validateOnly: false,
  });
  expect(results[0]!.errorCode).toBe(ErrorCode.INVALID_REQUEST);
  expect(broker.image.topics.get('__consumer_offsets')!.partitions).toHaveLength(2);
  await stop();
});
