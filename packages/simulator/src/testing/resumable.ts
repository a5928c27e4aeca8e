import type { Connection } from '@odradek/ports';

/** Lets a server start the connection again, as after a sleep. */
export function resumable(connection: Connection): Connection {
  const startOnce = connection.start.bind(connection);
  const present = {} as Parameters<Connection['start']>[0];
  connection.start = (handler) => {
    const isFirst = !('onBytes' in present);
    present.onBytes = (...all) => handler.onBytes(...all);
    present.onDrain = () => handler.onDrain();
    present.onClose = (...all) => handler.onClose(...all);
    if (isFirst) startOnce(present);
    else connection.resume();
  };
  return connection;
}
