/**
 * Exports the part of this package that every client needs: helpers for bytes and records, the error codes, and the
 * requests that producers and consumers send. A web page downloads this module first, and the rest of the package
 * (index.ts) only on demand. Code that is part of the first download must therefore not import index.ts.
 */
export * from './apis/00-produce.ts';
export * from './apis/01-fetch.ts';
export * from './apis/02-list-offsets.ts';
export * from './apis/03-metadata.ts';
export * from './apis/18-api-versions.ts';
export * from './apis/22-init-producer-id.ts';
export * from './apis/23-offset-for-leader-epoch.ts';
export * from './basics.ts';
export * from './bytes/index.ts';
export * from './frames.ts';
export * from './headers.ts';
export * from './records/index.ts';
/** Functions to declare messages that are not part of Kafka's protocol. */
export * as fields from './schema/fields.ts';
/** The type declarations of packages that export a message need these types. */
export type { BodyOf, Field, InputOf } from './schema/fields.ts';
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
} from './schema/message.ts';
export { ODRADEK_VERSION } from './version.ts';
