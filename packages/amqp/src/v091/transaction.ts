/**
 * A transaction on an AMQP 0-9-1 channel. It buffers the messages and acknowledgements that the client sends, until
 * tx.commit arrives. As in RabbitMQ, a commit is not atomic: a server crash during the commit can leave the transaction
 * partly applied.
 */
import { DONE, runInOrder } from '../connection/commands.ts';
import type { Peer } from '../connection/peer.ts';
import { ITEM_BYTES, UNSTORED_BYTES_MAX } from '../limits.ts';
import { ByteReader, ByteWriter } from '../values/bytes.ts';
import { readMethod } from './frames.ts';
import type { MethodOf } from './methods.ts';

export type Acknowledgement = MethodOf<'basic.ack' | 'basic.nack' | 'basic.reject'>;

/** The channel, to which a commit applies the transaction. */
export interface TransactionTarget {
  publish(
    method: MethodOf<'basic.publish'>,
    header: Uint8Array,
    body: Uint8Array,
  ): void | Promise<void>;
  settle(method: Acknowledgement): void;
  allStored(): Promise<void>;
  hasFailed(): boolean;
}

/** Counted for each entry in addition to its bytes, so that the number of entries has a limit, too. */
const OVERHEAD_BYTES = 256;

export class Transaction {
  readonly #peer: Peer;
  /** The payloads of the frames, each after its size. Decoded, they could need fifty times as much memory. */
  #publishes = new ByteWriter();
  #acknowledgements = new ByteWriter();
  #bytes = 0;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  /** Throws AmqpError if the transaction becomes too large. */
  addPublish(method: Uint8Array, header: Uint8Array, body: Uint8Array): void {
    this.#add(this.#publishes, [method, header, body]);
  }

  /** Throws AmqpError if the transaction becomes too large. */
  addAcknowledgement(method: Uint8Array): void {
    this.#add(this.#acknowledgements, [method]);
  }

  /** The acknowledgements follow when the messages are stored. So a crash can repeat a message, but cannot lose one. */
  async commit(target: TransactionTarget): Promise<void> {
    const { services, incomplete } = this.#peer;
    const publishes = new ByteReader(this.#publishes.take());
    const acknowledgements = new ByteReader(this.#acknowledgements.take());
    const bytes = this.#empty();
    try {
      let unstoredBytes = 0;
      await runInOrder(services.work, () => {
        if (publishes.left === 0) return DONE;
        if (unstoredBytes > UNSTORED_BYTES_MAX) {
          unstoredBytes = 0;
          return target.allStored();
        }
        const method = readMethod(nextOf(publishes)) as MethodOf<'basic.publish'>;
        const [header, body] = [nextOf(publishes), nextOf(publishes)];
        // Each byte of the header may be an item.
        unstoredBytes += header.length * ITEM_BYTES + body.length;
        return target.publish(method, header, body);
      });
      await target.allStored();
      await runInOrder(services.work, () =>
        acknowledgements.left === 0 || target.hasFailed()
          ? DONE
          : target.settle(readMethod(nextOf(acknowledgements)) as Acknowledgement),
      );
    } finally {
      incomplete.give(bytes);
    }
  }

  rollBack(): void {
    this.#peer.incomplete.give(this.#empty());
  }

  /** Returns the bytes that were counted. The writers are replaced, because they would keep their buffers. */
  #empty(): number {
    const bytes = this.#bytes;
    this.#publishes = new ByteWriter();
    this.#acknowledgements = new ByteWriter();
    this.#bytes = 0;
    return bytes;
  }

  #add(writer: ByteWriter, payloads: readonly Uint8Array[]): void {
    const bytes = payloads.reduce((sum, { length }) => sum + length, OVERHEAD_BYTES);
    this.#peer.incomplete.take(bytes);
    this.#bytes += bytes;
    for (const payload of payloads) writer.sized(() => writer.raw(payload));
  }
}

const nextOf = (reader: ByteReader): Uint8Array => reader.take(reader.uint32());
