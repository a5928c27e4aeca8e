/**
 * The types of KafkaJS 2.2.4. Code that was written for KafkaJS compiles with them. The type parameter `B` is the type
 * for binary data. In Node, `B` is Buffer. In a browser, `B` is a Uint8Array that has Buffer's `toString` method.
 */
export type * from './types/admin-configs.ts';
export type * from './types/admin.ts';
export type * from './types/config.ts';
export type * from './types/consumer-events.ts';
export type * from './types/consumer.ts';
export type * from './types/events.ts';
export type * from './types/groups.ts';
export type * from './types/logging.ts';
export type * from './types/messages.ts';
export type * from './types/offsets.ts';
export type * from './types/producer.ts';
