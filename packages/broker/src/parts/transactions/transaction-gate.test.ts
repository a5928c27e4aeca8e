import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { producerErrorOf } from '../../produce/transactional-producers.ts';

it('a producer gets a retriable error when its batch was refused because of another partition', () => {
  // The coordinator has not received a new topic yet. It then adds none of the partitions in the request.
  expect(
    producerErrorOf(ErrorCode.OPERATION_NOT_ATTEMPTED, true, ErrorCode.NOT_ENOUGH_REPLICAS),
  ).toBe(ErrorCode.NOT_ENOUGH_REPLICAS);
});
