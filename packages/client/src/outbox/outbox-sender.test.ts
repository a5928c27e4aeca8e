import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import {
  AuthenticationFailed,
  BrokerError,
  ConnectionLost,
  DeliveryTimedOut,
} from '../errors/errors.ts';
import { needsIntervention } from './outbox-sender.ts';
import { OtherCluster } from './planner.ts';

it('an outbox sender stalls for errors that a person must solve, not for timeouts or rejected tokens', () => {
  expect(needsIntervention(new OtherCluster('another'))).toBe(true);
  expect(needsIntervention(new ConnectionLost('cut'))).toBe(false);
  expect(needsIntervention(new AuthenticationFailed('the token has expired'))).toBe(false);
  expect(needsIntervention(new BrokerError(ErrorCode.INVALID_TIMESTAMP))).toBe(false);
  expect(needsIntervention(new DeliveryTimedOut('not acknowledged within 120000 ms'))).toBe(false);
});
