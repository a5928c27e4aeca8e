/** The module `odradek/testing`. It starts a broker for a test, within the process of the test. */
import { BROKER_OPTIONS } from '../broker-options.ts';
import { checkConfiguration } from '../check-configuration.ts';
import { startBroker, type BrokerOptions, type EmbeddedBroker } from './broker.ts';

export { storageContract, type StorageTest } from '@odradek/rooms/adapters/contract';
export { blobStoreContract, type BlobStoreTest } from '@odradek/storage/blobs/contract';
export type { BrokerOptions, EmbeddedBroker } from './broker.ts';

/** A group starts at once instead of waiting for more members. */
const FOR_TESTS = { 'group.initial.rebalance.delay.ms': 0 };

/**
 * Starts a broker for a test: by default in memory, on a free port, and with logging turned off. It takes the options
 * of `startBroker`. Consumer groups start without delay. Resolves when the broker accepts requests.
 *
 * @example
 * ```js
 * import { startTestBroker } from 'odradek/testing';
 *
 * const broker = await startTestBroker();
 * const bus = await broker.connect({ producer: { mayCreateTopics: true } });
 * await bus.send('orders', { key: '42', value: 'two books' });
 * for await (const { value } of bus.consume('orders', { from: 'earliest' })) {
 *   console.log(value); // two books
 *   break;
 * }
 * await bus.close();
 * await broker.stop();
 * ```
 */
export const startTestBroker = async (options: BrokerOptions = {}): Promise<EmbeddedBroker> => {
  // Beside the `config` that is added here, a near miss of it would only be a warning.
  checkConfiguration('startBroker', options, BROKER_OPTIONS);
  return startBroker({ ...options, config: { ...FOR_TESTS, ...options.config } });
};
