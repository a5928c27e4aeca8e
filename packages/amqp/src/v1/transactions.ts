/**
 * The transactions of a connection (AMQP 1.0, part 4). A transaction keeps its messages and outcomes in memory. A commit
 * stores the messages first and the outcomes second, so a crash in between can repeat a message, but cannot lose one.
 */
import { DONE, runInOrder } from '../connection/commands.ts';
import type { Peer } from '../connection/peer.ts';
import { AmqpError, asAmqpError } from '../errors.ts';
import { UNSTORED_BYTES_MAX } from '../limits.ts';
import type { Decoded } from '../message/message.ts';
import type { Outcome, Position, Source } from '../queues/delivery.ts';
import type { Value } from '../values/value.ts';
import type { Destination, Routed, Transaction, Transactions } from './destination.ts';
import { ACCEPTED } from './dispositions.ts';
import { composite, compositeIn, errorOf } from './frames.ts';
import { readMessage } from './read-message.ts';
import { valueOf } from './write-message.ts';

/** Counted for a transaction and for each of its messages, so that their numbers have a limit, too. */
const OVERHEAD_BYTES = 256;
const ID_BYTES = 4;

class Work implements Transaction {
  readonly accepted: Value;
  readonly #peer: Peer;
  /** Decoded, the messages could need fifty times as much memory. */
  #sends: (readonly [Destination, Uint8Array])[] = [];
  #settlements: (readonly [Source, Position, Outcome])[] = [];
  #bytes = 0;
  /** Why the transaction cannot be committed. */
  #failure: AmqpError | undefined;
  #isOver = false;

  constructor(peer: Peer, txnId: Value) {
    this.#peer = peer;
    this.accepted = composite('transactional-state', { txnId, outcome: ACCEPTED });
  }

  send(destination: Destination, bytes: Uint8Array): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#peer.incomplete.take(bytes.length + OVERHEAD_BYTES);
    this.#bytes += bytes.length + OVERHEAD_BYTES;
    // A view would keep the whole chunk of the socket.
    this.#sends.push([destination, new Uint8Array(bytes)]);
  }

  settle(source: Source, ticket: Position, outcome: Outcome): void {
    if (this.#isOver) source.settle(ticket, 'failed');
    else this.#settlements.push([source, ticket, outcome]);
  }

  fail(error: AmqpError): void {
    this.#failure ??= error;
    this.#sends = [];
    this.#peer.incomplete.give(this.#bytes);
    this.#bytes = 0;
  }

  rollBack(): void {
    this.fail(new AmqpError('precondition-failed', 'the transaction is not open'));
    this.#isOver = true;
    for (const [source, ticket] of this.#settlements.splice(0)) source.settle(ticket, 'failed');
  }

  /** Returns the outcome of the request. */
  async commit(): Promise<Value> {
    const sources = [...new Set(this.#settlements.map(([source]) => source))];
    if (sources.some(({ isClosed }) => isClosed))
      this.fail(new AmqpError('precondition-failed', 'a consumer of the transaction has failed'));
    try {
      if (this.#failure !== undefined) return rejected(this.#failure, 'amqp:transaction:rollback');
      await this.#storeMessages();
      for (const [source, ticket, outcome] of this.#settlements.splice(0))
        source.settle(ticket, outcome);
      await Promise.all(sources.map((source) => source.flush()));
      return ACCEPTED;
    } catch (error) {
      const { kind, message } = asAmqpError(error);
      return rejected(new AmqpError(kind, `the commit may be applied in part: ${message}`));
    } finally {
      this.rollBack();
    }
  }

  async #storeMessages(): Promise<void> {
    const sends = this.#sends.splice(0).reverse();
    const storing: Promise<boolean>[] = [];
    let unstoredBytes = 0;
    const allStored = async (): Promise<void> => {
      unstoredBytes = 0;
      await Promise.all(storing.splice(0));
    };
    await runInOrder(this.#peer.services.work, () => {
      if (unstoredBytes > UNSTORED_BYTES_MAX) return allStored();
      const [destination, bytes] = sends.pop() ?? [];
      if (bytes === undefined) return DONE;
      return this.#peer.convertIncoming<Decoded, void>({
        sizeBytes: bytes.length,
        begin: () => readMessage(bytes),
        use({ message, sizeBytes }): void | Promise<void> {
          const routed = destination!.accept(message);
          const add = ({ stored, copies = 1 }: Routed): void => {
            unstoredBytes += (sizeBytes + OVERHEAD_BYTES) * Math.max(1, copies);
            // `allStored` reports the failure.
            stored.catch(() => {});
            storing.push(stored);
          };
          return routed instanceof Promise ? routed.then(add) : add(routed);
        },
      });
    });
    await allStored();
  }
}

export class OpenTransactions implements Transactions {
  readonly #peer: Peer;
  readonly #open = new Map<number, Work>();
  #lastId = 0;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  of(state: Value | undefined): Transaction | undefined {
    const found = compositeIn(state);
    if (found?.type !== 'transactional-state') return undefined;
    const open = this.#open.get(numberOf(found.txnId));
    if (open !== undefined) return open;
    const ended = new Work(this.#peer, null);
    ended.rollBack();
    return ended;
  }

  coordinator(): Destination {
    const ids = new Set<number>();
    const remove = (id: number): Work | undefined => {
      const transaction = ids.delete(id) ? this.#open.get(id) : undefined;
      if (transaction !== undefined && this.#open.delete(id))
        this.#peer.incomplete.give(OVERHEAD_BYTES);
      return transaction;
    };
    return {
      close: async () => ids.forEach((id) => remove(id)?.rollBack()),
      accept: ({ body }) => {
        const request = compositeIn(valueOf(body));
        if (request?.type === 'discharge')
          return answer(discharge(remove(numberOf(request.txnId)), request.fail === true));
        if (request?.type !== 'declare')
          throw new AmqpError('not-allowed', 'a coordinator takes only declare and discharge');
        if (request.globalId !== undefined)
          throw new AmqpError('not-implemented', 'distributed transactions are not supported');
        this.#peer.incomplete.take(OVERHEAD_BYTES);
        const id = (this.#lastId = (this.#lastId + 1) >>> 0);
        const txnId = Uint8Array.of(id >>> 24, id >>> 16, id >>> 8, id);
        ids.add(id);
        this.#open.set(id, new Work(this.#peer, txnId));
        return answer(Promise.resolve(composite('declared', { txnId })));
      },
    };
  }
}

async function discharge(transaction: Work | undefined, fails: boolean): Promise<Value> {
  if (transaction === undefined) {
    const error = new AmqpError('not-found', 'the link has no open transaction with this id');
    return rejected(error, 'amqp:transaction:unknown-id');
  }
  if (!fails) return transaction.commit();
  transaction.rollBack();
  return ACCEPTED;
}

function answer(outcome: Promise<Value>): Routed {
  let result: Value = null;
  return { stored: outcome.then((it) => ((result = it), true)), outcome: () => result };
}

const rejected = (error: AmqpError, condition?: string): Value =>
  composite('rejected', { error: errorOf(error, condition) });

const numberOf = (id: Value | undefined): number =>
  id instanceof Uint8Array && id.length === ID_BYTES
    ? id.reduce((sum, byte) => sum * 256 + byte, 0)
    : -1;
