/** What a client needs to find its brokers: the core without records. A page with rooms loads no more at its start. */
export * from './apis/03-metadata.ts';
export * from './apis/18-api-versions.ts';
export * from './bytes/index.ts';
export * from './crc32c/index.ts';
export * from './error-codes.ts';
export * from './error-names.ts';
export * from './frames.ts';
export * from './headers.ts';
export * from './ids.ts';
export { ODRADEK_VERSION } from './version.ts';
