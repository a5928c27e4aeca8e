/**
 * A gateway is a proxy between clients and a Kafka cluster. This file chooses the connection on which the gateway
 * forwards each request to a broker. Most requests share a few connections. A long-running request, such as JoinGroup,
 * gets a connection of its own, because a broker handles only one request at a time on each connection.
 */

/** The number of connections to each broker that clients share. */
const SHARED_CONNECTIONS = 8;

/** All requests of a client use the same shared connection, so they keep their order. */
export const sharedConnection = (client: number): string => `shared-${client % SHARED_CONNECTIONS}`;

/**
 * The maximum number of connections for requests that wait. Further requests are sent when one of these connections is
 * free.
 */
const WAITING_CONNECTIONS_MAX = 500;

/** Gives each waiting request a connection that no other request uses at this time. */
export class WaitingConnections {
  readonly #free: string[] = [];
  readonly #queue: ((connectionName: string) => void)[] = [];
  #count = 0;

  async use<T>(work: (connectionName: string) => Promise<T>): Promise<T> {
    const connectionName = await this.#take();
    try {
      return await work(connectionName);
    } finally {
      const next = this.#queue.shift();
      if (next === undefined) this.#free.push(connectionName);
      else next(connectionName);
    }
  }

  #take(): string | Promise<string> {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    if (this.#count === WAITING_CONNECTIONS_MAX)
      return new Promise<string>((resolve) => this.#queue.push(resolve));
    this.#count += 1;
    return `waiting-${this.#count}`;
  }
}
