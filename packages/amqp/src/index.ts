export type { LoginExchange, LoginStep, Logins } from './connection/logins.ts';
export { MESSAGE_BYTES_MAX } from './limits.ts';
export { AmqpServer, type AmqpServerOptions } from './server.ts';
export type { Backend, Rights, User } from './store/clients.ts';
