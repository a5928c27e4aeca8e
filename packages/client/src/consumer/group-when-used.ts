/**
 * Loads the code for consumer groups lazily, when the application first creates a consumer that belongs to a group.
 * Imports of `#consumer-group` resolve to this file in browsers, and to group-at-once.ts everywhere else (see
 * package.json).
 */
import { ConnectionLost } from '../errors/errors.ts';
import type { LoadConsumerGroup } from './group-at-once.ts';

/** Rejects with a retriable error, because the page may be offline. */
export const loadConsumerGroup: LoadConsumerGroup = async () => {
  try {
    return (await import('./consumer-group.ts')).ConsumerGroup;
  } catch (cause) {
    throw new ConnectionLost('the code for consumer groups cannot be loaded: check the network', {
      cause,
    });
  }
};
