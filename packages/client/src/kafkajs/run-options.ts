/**
 * The options of a `ConsumerRun` (consumer-run.ts), the object that drives a KafkaJS consumer from its start until it
 * stops or crashes.
 */
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import type { Emitter } from './events.ts';
import type { KafkaJSHost } from './host.ts';
import type { Session } from './session.ts';
import type { ConsumerRunConfig, Logger } from './types.ts';

export interface RunOptions<B extends Uint8Array> {
  readonly host: KafkaJSHost<B>;
  readonly session: Session<B>;
  readonly groupId: string;
  /** Returns the subscribed topics. They may not be complete when the run is created. */
  readonly topics: () => readonly string[];
  readonly consumer: Omit<
    ConsumerOptions,
    'onAssigned' | 'onRevoked' | 'onLost' | 'autoCommit' | 'assignors'
  >;
  readonly assignorsFor: (cluster: Cluster) => NonNullable<ConsumerOptions['assignors']>;
  readonly handlers: ConsumerRunConfig<B>;
  readonly emitter: Emitter;
  readonly logger: Logger;
  readonly onCrash: (error: Error) => void;
}
