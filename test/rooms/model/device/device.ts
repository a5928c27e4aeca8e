/** A browser whose connection can be slow or cut, and whose storage can be slow, full or stuck. */
import type { Connection } from '@odradek/ports';
import type { RoomStorage } from '@odradek/rooms/client';
import { ClientPage, type RoomsWorld } from '@odradek/simulator/testing/rooms';

/** A slow connection delivers so much at a time. */
const PACKET_BYTES = 160;

export class Device extends ClientPage {
  /** The storage without its troubles. */
  readonly disk: RoomStorage;
  isOnline = true;
  packetMs = 0;
  /** So many more bytes arrive before the connection is lost. */
  bytesUntilCut = Infinity;
  transactionMs = 0;
  /** So many more transactions change the storage. Later ones never begin, as in a tab that has crashed. */
  transactionsLeft = Infinity;
  /** Whether the storage refuses rows. It still takes deletions and the outbox. */
  isFull = false;
  /** The packets and transactions that are waiting. */
  delayed = 0;

  constructor(world: RoomsWorld) {
    super(world, 'ann', 'ann');
    const { transact } = this.storage;
    const inTurn = this.#queue();
    this.disk = { transact };
    this.onConnection = (connection) => this.#disturb(connection);
    this.storage.transact = (mode, work) => {
      if (mode !== 'read' && this.transactionsLeft-- <= 0) return new Promise(() => {});
      return inTurn(this.transactionMs, () =>
        transact(mode, (it) =>
          work({
            ...it,
            put: (name, key, value) => {
              if (this.isFull && name.startsWith('records|'))
                throw new DOMException('the storage is full', 'QuotaExceededError');
              it.put(name, key, value);
            },
          }),
        ),
      );
    };
  }

  override setOffline(isOffline: boolean): void {
    this.isOnline = !isOffline;
    super.setOffline(isOffline);
  }

  /** The result runs its work in the order of the calls, each after its delay. */
  #queue(): <T>(delayMs: number, work: () => T | Promise<T>) => Promise<T> {
    let last: Promise<unknown> = Promise.resolve();
    return (delayMs, work) => {
      this.delayed++;
      const result = last
        .then(() => (delayMs > 0 ? this.world.scheduler.sleep(delayMs) : undefined))
        .then(work);
      last = result.catch(() => {}).then(() => this.delayed--);
      return result;
    };
  }

  #disturb(connection: Connection): void {
    // The device has gone offline while it was dialling. The history relies on it not to write then.
    if (!this.isOnline) {
      connection.destroy();
      throw new Error('offline');
    }
    const start = connection.start.bind(connection);
    const destroy = connection.destroy.bind(connection);
    const inTurn = this.#queue();
    const { session } = this;
    let isLost = false;
    connection.destroy = (...reason) => {
      isLost = true;
      destroy(...reason);
    };
    connection.start = (handler) => {
      const deliver = (packet: Uint8Array): void => {
        if (isLost || (session && session !== this.session)) return;
        handler.onBytes(packet.subarray(0, this.bytesUntilCut), false);
        this.bytesUntilCut -= packet.length;
        if (this.bytesUntilCut >= 0) return;
        this.bytesUntilCut = Infinity;
        connection.destroy();
      };
      start({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => {
          isLost = true;
          handler.onClose(...reason);
        },
        onBytes: (bytes) => {
          const size = this.packetMs > 0 ? PACKET_BYTES : bytes.length;
          for (let at = 0; at < bytes.length; at += size) {
            const packet = Uint8Array.from(bytes.subarray(at, at + size));
            void inTurn(this.packetMs, () => deliver(packet));
          }
        },
      });
    };
  }
}
