/**
 * A page of 0.3.0 or earlier does not say how old a pending write is, which matters if a key has been reused since
 * (admission/replaced-rows.ts). This collects what one connection shows about that.
 *
 * A write that is not marked as repeated has never been sent, so it was made after the page's last connection. The same holds for
 * all later writes, which the page also marks if it has held them back.
 */
import type { RoomStore } from '../../store/state/room-store.ts';
import type { Estimate } from '../admission/replaced-rows.ts';
import type { SentWrite } from '../admission/validate-form.ts';
import type { Point } from '../log/row-lineage.ts';
import type { Lane } from './undone-lanes.ts';

const LANES_MAX = 2000;

const ANY_TIME: Point = { atMs: 0 };

const nameOf = ({ room, topic }: Lane): string => `${topic}|${room}`;

export class WriteAges {
  readonly #writer: string;
  readonly #connectedMs: number;
  /** For each lane, the earliest position of a copy. */
  readonly #positions = new Map<string, number>();
  /** The lowest sequence numbers of all writes on this connection, and of those that are not repeated. */
  #first = Infinity;
  #firstUnsent = Infinity;
  /** Of the latest write that has not waited for the connection. */
  #liveSequence = Infinity;
  #liveMs = 0;

  /** `writer` is a result of `writerKeyOf`. */
  constructor(writer: string, connectedMs: number) {
    this.#writer = writer;
    this.#connectedMs = connectedMs;
  }

  notePosition(lane: Lane, offset: number): void {
    const known = this.#positions.get(nameOf(lane));
    if (known !== undefined || this.#positions.size < LANES_MAX)
      this.#positions.set(nameOf(lane), Math.min(known ?? offset, offset));
  }

  noteWrite({ sequence, isRepeated }: SentWrite): void {
    this.#first = Math.min(this.#first, sequence);
    if (!isRepeated) this.#firstUnsent = Math.min(this.#firstUnsent, sequence);
  }

  noteLive({ sequence }: SentWrite, nowMs: number): void {
    this.#liveSequence = sequence;
    this.#liveMs = nowMs;
  }

  estimateOf(write: SentWrite, store: RoomStore): Estimate {
    const { sequence } = write;
    const reached =
      sequence > this.#liveSequence ? { atMs: this.#liveMs } : this.#reached(write, store);
    // Otherwise the page has never shown or written a row here. Mostly it is a program that writes as it starts.
    const likely = reached ?? { atMs: this.#connectedMs };
    return { earliest: sequence < this.#firstUnsent ? ANY_TIME : likely, likely };
  }

  /** How far the page had come on earlier connections. Undefined if nothing shows that it has used the lane. */
  #reached(lane: Lane, { writes }: RoomStore): Point | undefined {
    const offset =
      this.#positions.get(nameOf(lane)) ??
      writes.latestOffsets(lane.room, this.#writer, 1, this.#first)[0];
    if (offset !== undefined) return { offset };
    return this.#positions.size < LANES_MAX ? undefined : ANY_TIME;
  }
}
