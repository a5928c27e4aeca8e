/**
 * Loads the code for consumer groups when the program starts. Web pages use group-when-used.ts instead, which loads
 * this code only when a consumer with a group is created. The entry `#consumer-group` in package.json chooses between
 * the two files.
 */
import { ConsumerGroup } from './consumer-group.ts';

export type LoadConsumerGroup = () => Promise<typeof ConsumerGroup>;

export const loadConsumerGroup: LoadConsumerGroup = () => Promise.resolve(ConsumerGroup);
