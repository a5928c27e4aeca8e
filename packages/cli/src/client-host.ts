/**
 * Exports the function that gives a client access to Node's network and TLS. Only the commands that connect to a broker
 * as a client load this module.
 */
export { createSecureClientHost } from '@odradek/node';
