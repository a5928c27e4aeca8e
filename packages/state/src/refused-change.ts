/**
 * An application that keeps its state in a topic changes that state by sending records to the server. If the server
 * refuses such a record, this module notifies the application, which can then discard the change or send it again.
 */
import type { Message } from '@odradek/client';
import { BrokerError, asError } from '@odradek/client/errors';
import type { StateOutbox } from './state-bus.ts';

/**
 * A change that the server has refused. Its record stays in the outbox, the browser's store of records for the server,
 * until you call `discard` or `resend`.
 *
 * A change is also reported in this form if it could not be stored at all, for example because it is too large or the
 * outbox is full. Such a change is reported only once.
 */
export interface RefusedChange<K = string, V = unknown> extends Pick<
  Message<K, V | null>,
  'headers' | 'key' | 'timestampMs' | 'value'
> {
  /** Identifies the change in this page. */
  readonly id: number;
  /** Kafka's name of the error. */
  readonly errorName: string;
  readonly reason: string;
  /**
   * Deletes the record from the outbox. As long as the record is there, the change is reported again each time the
   * application starts.
   */
  readonly discard: () => Promise<void>;
  /** Sends the record again, after all records that are already waiting to be sent. */
  readonly resend: () => Promise<void>;
}

type Content<K, V> = Pick<RefusedChange<K, V>, 'headers' | 'key' | 'timestampMs' | 'value'>;
type Reason = Pick<RefusedChange, 'errorName' | 'reason'>;
type Actions = Pick<RefusedChange, 'discard' | 'resend'>;

/** Reports each refused change once. */
export class Refusals<K, V> {
  readonly #outbox: StateOutbox | undefined;
  readonly #report: (change: RefusedChange<K, V>) => void;
  /** The local numbers of the changes that were reported. */
  readonly #reported = new Set<number>();
  /** Numbers the changes that could not be stored. */
  #lastUnstored = 0;

  constructor(outbox: StateOutbox | undefined, report: (change: RefusedChange<K, V>) => void) {
    this.#outbox = outbox;
    this.#report = report;
  }

  /** The server has refused a record of the outbox. */
  refused(local: number, message: Message<K, V | null>, reason: Reason): void {
    if (this.#reported.has(local)) return;
    this.#reported.add(local);
    this.#tell(local, message, reason, {
      discard: async () => this.#outbox?.discard?.({ local }),
      resend: async () => {
        const letters = (await this.#outbox?.refused?.()) ?? [];
        const letter = letters.find((each) => each.local === local);
        if (letter !== undefined) await this.#outbox?.resend?.(letter);
      },
    });
  }

  /** Neither the outbox nor a broker has stored the change. */
  unstored(message: Content<K, V>, cause: unknown, resend: () => Promise<void>): void {
    const error = asError(cause);
    const errorName = error instanceof BrokerError ? error.errorName : error.name;
    this.#lastUnstored -= 1;
    const discard = (): Promise<void> => Promise.resolve();
    this.#tell(
      this.#lastUnstored,
      message,
      { errorName, reason: error.message },
      { discard, resend },
    );
  }

  #tell(
    id: number,
    { key, value, headers, timestampMs }: Content<K, V>,
    { errorName, reason }: Reason,
    { discard, resend }: Actions,
  ): void {
    this.#report({ id, key, value, headers, timestampMs, errorName, reason, discard, resend });
  }
}
