/** What a client needs before it connects. A page with rooms loads no more at its start. */
export * from './crc32c/index.ts';
export * from './error-codes.ts';
export * from './error-names.ts';
export * from './ids.ts';
