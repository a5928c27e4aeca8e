/**
 * Finds the rows that the references of one connection stand for (wire/references.ts). A reference names the request whose copy
 * has the row.
 *
 * The server goes on naming a request until it has got its `cancel`. So the rows of a cancelled request are kept for a while,
 * together with those that still arrive for it. No view sees them, unless a reference brings one into an open copy.
 */
import type { Clock } from '@odradek/ports';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import { lenderIdOf, refersTo } from '../../wire/references.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { Follow } from './early-requests.ts';
import { recordsOf } from './records-of.ts';
import type { Records } from './stored-copy.ts';

type RecordsMessage = MessageOf<FromServer, 'records'>;

export type LendableRows = Pick<Records, 'get' | 'snapshot'>;

interface OpenLender {
  /** The topic and the room. References stay within them. */
  readonly subject: string;
  readonly rows: () => LendableRows;
}

interface CancelledLender {
  readonly subject: string;
  readonly rows: Records;
  readonly expiry: Timer;
}

/** A reference to a request that is older or further back than this makes its copy follow again. */
const CANCELLED_MS = 20_000;
const CANCELLED_MAX = 1000;

export class LentRows {
  readonly #clock: Clock;
  /** These two are by the id of the request. */
  readonly #open = new Map<number, OpenLender>();
  readonly #cancelled = new Map<number, CancelledLender>();
  /** The number of open requests, by subject. */
  readonly #openCounts = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `rows` returns what the request's copy has, with its partial records applied. */
  open(id: number, { room, topic }: Follow, rows: () => LendableRows): void {
    const subject = `${topic.split('?')[0]}?${room}`;
    this.#open.set(id, { subject, rows });
    this.#openCounts.set(subject, (this.#openCounts.get(subject) ?? 0) + 1);
  }

  cancel(id: number): void {
    const lender = this.#open.get(id);
    if (lender === undefined) return;
    const { subject } = lender;
    const othersCount = this.#openCounts.get(subject)! - 1;
    this.#open.delete(id);
    if (othersCount === 0) {
      this.#openCounts.delete(subject);
      for (const [otherId, other] of this.#cancelled)
        if (other.subject === subject) this.#forget(otherId);
      return;
    }
    const expiry = new Timer(this.#clock);
    expiry.set(CANCELLED_MS, () => this.#forget(id));
    this.#openCounts.set(subject, othersCount);
    this.#cancelled.set(id, { subject, rows: lender.rows().snapshot(), expiry });
    if (this.#cancelled.size > CANCELLED_MAX) this.#forget(this.#cancelled.keys().next().value!);
  }

  /** The connection has ended. */
  clear(): void {
    this.#open.clear();
    this.#openCounts.clear();
    for (const id of this.#cancelled.keys()) this.#forget(id);
  }

  /** The records of a frame, with rows in place of references. Undefined stands for a row that the lender lacks. */
  resolve(message: RecordsMessage, body: Uint8Array): (CopiedRecord | undefined)[] {
    let sequences: Map<number, number> | undefined;
    return recordsOf(message, body).map((record) => {
      const id = lenderIdOf(record);
      if (id === undefined) return record;
      const row = (this.#open.get(id)?.rows() ?? this.#cancelled.get(id)?.rows)?.get(record.key!);
      if (row === undefined || !refersTo(record, row)) return undefined;
      sequences ??= new Map(message.own);
      const sequence = sequences.get(row.offset);
      return row.sequence === sequence ? row : { ...row, sequence };
    });
  }

  /** Takes a frame that its copy does not take, because it has cancelled the request. */
  takeLate(message: RecordsMessage, body: Uint8Array): void {
    const lender = this.#cancelled.get(message.id);
    if (lender === undefined) return;
    for (const row of this.resolve(message, body)) if (row?.value) lender.rows.set(row.key!, row);
  }

  #forget(id: number): void {
    this.#cancelled.get(id)!.expiry.clear();
    this.#cancelled.delete(id);
  }
}
