/**
 * Tracks open connections to brokers or workers, so that they can be closed explicitly when the other end is gone. The
 * connections run over MessagePorts, and in some browsers a port does not report that its other end is gone.
 */
import type { Connection } from '@odradek/ports';

export class OpenConnections<To> {
  readonly #open = new Map<Connection, To>();

  /** Returns the same connection. It is removed from this list when it is closed. */
  add(connection: Connection, to: To): Connection {
    this.#open.set(connection, to);
    const start = connection.start.bind(connection);
    connection.start = (handler) =>
      start({
        onBytes: (chunk, owned) => handler.onBytes(chunk, owned),
        onDrain: () => handler.onDrain(),
        onClose: (cause) => {
          this.#open.delete(connection);
          handler.onClose(cause);
        },
      });
    return connection;
  }

  /**
   * Closes the connections to the matching brokers or workers. The code that detects the end of a broker or worker must
   * call this method.
   */
  end(matches: (to: To) => boolean): void {
    for (const [connection, to] of this.#open) {
      if (!matches(to)) continue;
      this.#open.delete(connection);
      connection.destroy();
    }
  }
}
