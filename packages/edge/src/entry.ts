/** The module `odradek/edge`. It runs only in Cloudflare's runtime. */
export type { BlobInfo, BlobStore, ByteRange } from '@odradek/ports';
export type * from './api.ts';
export { defineObject, type AppObject } from './define-object.ts';
export type { KafkaEntrance } from './kafka-entrance.ts';
export { route } from './route.ts';
