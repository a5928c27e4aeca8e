/** What a bridge from a database needs of a room server. */
import type { Clock, Logger, Random } from '@odradek/ports';
import type { App } from '../../app/rules.ts';

/** A change that a database has committed, or the end of a mutation's call. */
export interface OutsideChange {
  /** Increases in the order of the commits. At most 15 digits. */
  readonly position: number;
  readonly transaction: string;
  readonly key: string | null;
  readonly value: Uint8Array | null;
  readonly version: number;
  readonly author: string | null;
  /** If this is set, it has no key and value. The changes of its transaction in front of it are those of the call. */
  readonly call?: {
    readonly writer: string;
    readonly sequence: number;
    readonly result: string | undefined;
  };
}

/** For `odradek/postgres`. It may change between releases. */
export interface BridgePort {
  readonly app: App;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** A change to a topic of the app as `write` takes it, or the reason why it can never be written. */
  validate(room: string, topic: string, change: OutsideChange): Promise<OutsideChange | string>;
  /**
   * Appends those changes that the log does not have from `source`, which is made of letters, digits and hyphens. Any
   * number of servers may do so at once, if each passes all changes of the room and topic in order.
   */
  write(
    source: string,
    room: string,
    topic: string,
    changes: readonly OutsideChange[],
  ): Promise<void>;
}
