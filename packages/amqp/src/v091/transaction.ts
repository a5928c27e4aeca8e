/**
 * A transaction on an AMQP 0-9-1 channel. It buffers the messages and acknowledgements that the client sends, until
 * tx.commit arrives. As in RabbitMQ, a commit is not atomic: a server crash during the commit can leave the transaction
 * partly applied.
 */
import type { Command } from '../connection/commands.ts';
import type { Socket } from '../connection/socket.ts';

/** The memory that each entry needs in addition to its bytes. */
const OVERHEAD_BYTES = 256;

export class Transaction {
  readonly #socket: Socket;
  #publishes: Command[] = [];
  #acknowledgements: Command[] = [];
  #bytes = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** `sizeBytes` is 0 for an acknowledgement. Throws AmqpError if the transaction becomes too large. */
  add(command: Command, sizeBytes: number): void {
    (sizeBytes === 0 ? this.#acknowledgements : this.#publishes).push(command);
    this.#bytes += sizeBytes + OVERHEAD_BYTES;
    this.#socket.countIncomplete(sizeBytes + OVERHEAD_BYTES);
  }

  /** The acknowledgements follow when the messages are stored. So a crash can repeat a message, but cannot lose one. */
  async commit(allStored: () => Promise<void>, hasFailed: () => boolean): Promise<void> {
    const [publishes, acknowledgements] = [this.#publishes, this.#acknowledgements];
    this.rollBack();
    for (const publish of publishes) await publish();
    await allStored();
    if (!hasFailed()) for (const acknowledge of acknowledgements) void acknowledge();
  }

  rollBack(): void {
    this.#socket.countIncomplete(-this.#bytes);
    this.#publishes = [];
    this.#acknowledgements = [];
    this.#bytes = 0;
  }
}
