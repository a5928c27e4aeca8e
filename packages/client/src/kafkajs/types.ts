/**
 * Provides the types of KafkaJS 2.2.4, so that code written for KafkaJS also compiles against Odradek. Types that
 * contain binary data have a type parameter `B`, which is Buffer in Node. In a browser, `B` is a Uint8Array with
 * Buffer's `toString` method.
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
