/** The entry point of the bundle `odradek.js`, which contains the complete client for use in a web page. */
export * from '@odradek/client';
export * from '../index.ts';
