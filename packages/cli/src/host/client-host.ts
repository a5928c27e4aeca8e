/**
 * Re-exports `createSecureClientHost`, which lets Odradek's client library open connections in Node, with or without
 * TLS. This module is imported dynamically, so only the commands that connect to a broker load it.
 */
export { createSecureClientHost } from '@odradek/node';
