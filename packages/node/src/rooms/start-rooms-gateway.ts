/** Runs the rooms of an app within a program, in front of a cluster that runs elsewhere. */
import { connect } from '@odradek/client';
import type { Logger } from '@odradek/ports';
import { checkConfig } from '../broker-listeners.ts';
import { createClientHost } from '../client-host.ts';
import type { EmbeddedGateway, GatewayOptions } from '../entries/broker.ts';
import { monitorOf } from '../monitor.ts';
import { ROOMS_CLIENT_ID, RoomHost } from './room-host.ts';

export async function startRoomsGateway(
  { brokers, app, blobs, dataDir, sasl, tls = false, config = {} }: GatewayOptions,
  logger: Logger,
): Promise<EmbeddedGateway> {
  const entries = Object.entries(config).map(([key, value]) => ({
    key,
    value: String(value),
    origin: 'startGateway',
  }));
  const parsed = checkConfig({ entries, logger, app }, 'gateway');
  const rooms = new RoomHost({ app, blobs, parsed, server: undefined, logger });
  const { cluster } = await connect({
    brokers,
    host: createClientHost({ tls }),
    clientId: ROOMS_CLIENT_ID,
    ...(sasl && { sasl }),
  });
  try {
    await rooms.openInGateway(cluster, dataDir);
    await rooms.hasTopics();
  } catch (error) {
    await rooms.close();
    throw error;
  }
  const {
    attach,
    fetch,
    connectAs,
    room,
    bridgePort,
    recheck,
    listRooms,
    eraseAuthor,
    failures,
    ready,
  } = rooms;
  const stop = (): Promise<void> => rooms.close();
  rooms.onFailure(() => {
    logger.error('the gateway stops', { error: rooms.failure });
    return stop();
  });
  return {
    attach,
    fetch,
    connectAs,
    room,
    bridgePort,
    recheck,
    listRooms,
    eraseAuthor,
    failures,
    ...monitorOf(rooms),
    ready,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
