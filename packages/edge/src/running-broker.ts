/** The broker from one waking to the next sleep. */
import { Broker } from '@odradek/broker';
import type { Connection, RoomInspector, Volume } from '@odradek/ports';
import { createWebCryptography } from '@odradek/ports/cryptography';
import { connectedEnds } from '@odradek/transport/local';
import { EDGE_BUDGETS } from './budgets.ts';
import type { Settings } from './settings.ts';

export interface RunningBroker {
  readonly broker: Broker;
  /** Closes the volume, too. */
  stop(): Promise<void>;
}

export async function runBroker(
  { entries, host, listener, logger }: Settings,
  volume: Volume,
  inspectRooms?: RoomInspector,
): Promise<RunningBroker> {
  const { clock, random, crc32c, compression } = host;
  const broker = new Broker({
    entries,
    volume,
    clock,
    random,
    crc32c,
    compression,
    logger,
    inspectRooms,
    cryptography: createWebCryptography(() => crypto.subtle),
    budgets: EDGE_BUDGETS.broker,
    loadsPartsOnDemand: true,
  });
  const stop = (): Promise<void> => broker.stop().finally(() => volume.close());
  try {
    await broker.recover();
    await broker.open([listener]);
  } catch (error) {
    await stop().catch(() => {});
    throw error;
  }
  return { broker, stop };
}

/** Returns the ends of a connection within the object. The runtime has no cheaper way to defer than a microtask. */
export const localEnds = (): readonly [client: Connection, broker: Connection] =>
  connectedEnds('127.0.0.1', (deliver) => queueMicrotask(deliver));
