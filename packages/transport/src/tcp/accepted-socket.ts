/**
 * Defines the socket settings that TCP servers use, with or without TLS. Also provides a function that returns the
 * address of a client.
 */
import type { Socket } from 'node:net';
import { formatAddress } from '../address.ts';

/** The kernel sends keep-alive probes after `keepAliveInitialDelay` milliseconds without data. */
export const socketOptions = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
} as const;

/** Used if `maxConnections` is not set. Kafka has no limit by default, but the system limits open files. */
export const connectionsMaxDefault = 10_000;

/** Undefined if the client has already disconnected. */
export function remoteAddressOf(socket: Socket): string | undefined {
  if (socket.remoteAddress === undefined || socket.remotePort === undefined) return undefined;
  return formatAddress(socket.remoteAddress, socket.remotePort);
}
