/** Sends pings over the WebSocket connections of a server. Closes a connection if the other end no longer responds. */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { WebSocketServerConnection } from './server-connection.ts';

export interface Heartbeat {
  readonly connections: ReadonlySet<WebSocketServerConnection>;
  add(connection: WebSocketServerConnection): void;
  remove(connection: WebSocketServerConnection): void;
}

/** A connection is closed after this number of heartbeat intervals without a sign of life from the other end. */
export const missedHeartbeatsMax = 2;

/** Checks all connections with one timer, which runs only while there are connections. */
export function createHeartbeat(clock: Clock, intervalMs: number): Heartbeat {
  const connections = new Set<WebSocketServerConnection>();
  let timer: TimerHandle | undefined;
  const checkAll = (): void => {
    timer = undefined;
    for (const connection of connections) connection.checkHeartbeat(missedHeartbeatsMax);
    startTimer();
  };
  const startTimer = (): void => {
    if (timer === undefined && connections.size > 0 && intervalMs < Infinity)
      timer = clock.setTimeout(checkAll, intervalMs);
  };
  return {
    connections,
    add(connection) {
      connections.add(connection);
      startTimer();
    },
    remove(connection) {
      connections.delete(connection);
      if (connections.size > 0 || timer === undefined) return;
      clock.clearTimeout(timer);
      timer = undefined;
    },
  };
}
