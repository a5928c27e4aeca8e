import { expect, it } from 'vitest';
import { readConsumerConfig } from './consumer-config.ts';

it('takes numbers as strings and unknown keys, as KafkaJS does', () => {
  const config = { groupId: 'a', sessionTimeout: '10000', heartbeatInterval: '3000', maxbytes: 1 };
  expect(readConsumerConfig(config as never)).toMatchObject({
    sessionTimeout: 10_000,
    heartbeatInterval: 3000,
    maxBytes: 10_485_760,
  });
});
