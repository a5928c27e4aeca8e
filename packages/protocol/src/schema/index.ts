/**
 * Functions and types for declaring the schemas of Kafka protocol messages. Other packages import them from
 * `@odradek/protocol/schema` to declare the schemas of the records that they store.
 */
export * from './fields.ts';
export {
  type Body,
  decode,
  encode,
  type Input,
  isFlexible,
  type Message,
  message,
  type MessageInfo,
  write,
} from './message.ts';
