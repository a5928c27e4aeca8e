/** The tables for `checkOptions` that other packages extend, because their functions take the client's options. */
export { connectOptions } from './bus/bus.ts';
export { CLOSE_OPTIONS } from './bus/close-options.ts';
export { consumeOptions } from './bus/consume-options.ts';
export { MESSAGE_OPTIONS } from './bus/outgoing.ts';
export { TOPIC_OPTIONS } from './bus/topic.ts';
export { WAIT_OPTIONS } from './errors/retry.ts';
export { RESUME_OPTIONS } from './outbox/resume-options.ts';
export { RECEIVED } from './records/received-keys.ts';
export { SASL_OPTIONS } from './sasl/option-table.ts';
