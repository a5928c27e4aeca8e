import type { OptionTable } from '@odradek/ports/options';
import {
  CONSUMER_OPTIONS,
  REBALANCE_OPTIONS,
  type ConsumerOptions,
} from '../consumer/consumer-options.ts';
import type { BeginningOptions } from './beginning.ts';
import type { ConsumptionOptions } from './consumption.ts';

/** What `Bus.consume` reads, and how. All options of `Consumer` are accepted. */
export interface ConsumeOptions
  extends ConsumptionOptions, Omit<BeginningOptions, 'onAssigned' | 'onRevoked' | 'onLost'> {
  /**
   * The partitions to read. By default, all partitions of the topic are read. Has no effect with `group`, because a
   * group assigns the partitions itself.
   */
  readonly partitions?: readonly number[];
  /** Functions that are called when the group assigns partitions to this consumer or takes them away. */
  readonly rebalance?: Pick<ConsumerOptions, 'onAssigned' | 'onRevoked' | 'onLost'>;
}

export const consumeOptions = (): OptionTable<ConsumeOptions> => ({
  ...CONSUMER_OPTIONS,
  from: 'any',
  partitions: 'list',
  rebalance: REBALANCE_OPTIONS,
  signal: 'object',
  concurrency: 'numeric',
  batchRecordsMax: 'numeric',
  onInvalid: ['string', 'function'],
});
