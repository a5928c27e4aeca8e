/** Follows queries by the protocol. Unlike a session it repairs only what it may have to, and notes all else as a fault. */
import { digestTimeOf, toggleRow, type Position, type RoomRecord } from '@odradek/rooms/records';
import { decodeRecords, lenderIdOf, refersTo, type FromServer } from '@odradek/rooms/wire';
import { WirePage } from '@odradek/simulator/testing/rooms';
import { expect } from 'vitest';
import { keyInTable } from '../../../packages/rooms/src/queries/tables.ts';
import { HEAD, ROOM, nameFor, type Desk, type Question } from './desk.ts';

export const digestOf = (rows: Iterable<RoomRecord>): number =>
  [...rows].reduce((digest, row) => toggleRow(digest, row.offset, digestTimeOf(row)), 0);

export class Copy {
  /** Undefined for the head. */
  readonly question: Question | undefined;
  id = 0;
  isLive = false;
  draft = new Map<string, RoomRecord>();
  position: Position | undefined;
  /** As `Desk.answer`. */
  shown: Record<string, unknown> = {};

  constructor(question: Question | undefined) {
    this.question = question;
  }

  commit(): void {
    this.shown = {};
    for (const [key, { value }] of this.draft) {
      const json = JSON.parse(Buffer.from(value!).toString());
      this.shown[keyInTable(key)] = key ? json : (json.count ?? 'last' in json);
    }
  }
}

export class StrictPage {
  readonly user: string;
  readonly head = new Copy(undefined);
  readonly copies = [this.head];
  readonly faults: string[] = [];
  readonly frames: FromServer[] = [];
  /** Of the rows and tombstones that have come. */
  readonly keys: string[] = [];
  wire!: WirePage;
  /** Called when the head has moved. */
  onMoment: () => void = () => {};
  readonly #desk: Desk;
  /** The rows of each request of this connection, also after its `cancel`. */
  readonly #lent = new Map<number, Map<string, RoomRecord>>();
  /** The requests that may lack a row to which the server refers: resumed ones until their digest fits, and those with such a miss. */
  readonly #excused = new Set<number>();

  static async open(desk: Desk, user: string, ...questions: Question[]): Promise<StrictPage> {
    const page = new StrictPage(desk, user);
    page.copies.push(...questions.map((it) => new Copy(it)));
    await page.connect();
    await page.expectRight();
    return page;
  }

  private constructor(desk: Desk, user: string) {
    this.#desk = desk;
    this.user = user;
  }

  disconnect(): void {
    this.wire.onFrame = () => {};
    this.wire.connection.destroy();
  }

  async connect(): Promise<void> {
    this.wire = await WirePage.open(this.#desk.world, this.user);
    this.#lent.clear();
    this.#excused.clear();
    this.wire.onFrame = (message, body) => this.#receive(message, body);
    this.wire.send({ type: 'join', room: ROOM });
    for (const copy of this.copies) this.#follow(copy, false);
  }

  add(question: Question): Copy {
    const copy = new Copy(question);
    this.copies.push(copy);
    this.#follow(copy, false);
    return copy;
  }

  remove(copy: Copy): void {
    this.copies.splice(this.copies.indexOf(copy), 1);
    this.wire.send({ type: 'cancel', id: copy.id });
  }

  /** Returns the types of the frames and the keys that have come since the last call. */
  async expectRight(): Promise<{ types: string[]; keys: string[] }> {
    const { world } = this.#desk;
    for (let frames = -1; frames < this.frames.length; await world.wait(1000)) {
      frames = this.frames.length;
      await world.until(() => this.faults.length > 0 || this.copies.every(({ isLive }) => isLive));
    }
    expect([this.faults, world.violation]).toEqual([[], undefined]);
    for (const { question, shown } of this.copies.slice(1))
      expect([question, shown]).toEqual([question, this.#desk.answer(question!, this.user)]);
    return { types: this.frames.splice(0).map(({ type }) => type), keys: this.keys.splice(0) };
  }

  #follow(copy: Copy, differs: boolean): void {
    const topic = copy.question ? nameFor(copy.question) : HEAD;
    copy.isLive = false;
    copy.id = this.wire.request({
      type: 'follow',
      room: ROOM,
      topic,
      after: copy.position,
      changes: true,
      views: true,
      references: true,
      differs,
    });
    copy.draft = new Map(copy.draft);
    this.#lent.set(copy.id, copy.draft);
    if (copy.position) this.#excused.add(copy.id);
  }

  #followAgain(copy: Copy, differs: boolean): void {
    this.wire.send({ type: 'cancel', id: copy.id });
    this.#follow(copy, differs);
  }

  #resolve(record: RoomRecord): RoomRecord | undefined {
    const id = lenderIdOf(record);
    if (id === undefined) return record;
    const row = this.#lent.get(id)?.get(record.key!);
    if (row && refersTo(record, row)) return row;
    if (!this.#excused.has(id)) this.faults.push(`a reference to a row that ${id} lacks`);
    return undefined;
  }

  #receive(message: FromServer, body: Uint8Array): void {
    if (message.type !== 'ping') this.frames.push(message);
    const copy = this.copies.find(({ id }) => 'id' in message && message.id === id);
    const records = decodeRecords(body).map((record) => this.#resolve(record));
    if (copy === undefined || !records.every((it) => it !== undefined)) {
      if (!('id' in message)) return;
      const lent = this.#lent.get(message.id);
      if (records.includes(undefined)) this.#excused.add(message.id);
      if (copy) this.#followAgain(copy, false);
      for (const row of records) if (row?.value) lent?.set(row.key!, row);
      return;
    }
    const { id, draft } = copy;
    for (const record of records) {
      const { key, value, offset, timestampMs } = record;
      if (key === null || offset > (copy.position?.offset ?? -1))
        copy.position = { offset, timestampMs };
      if (key) this.keys.push(keyInTable(key));
      if (value) draft.set(key!, record);
      else if (key) draft.delete(key);
    }
    switch (message.type) {
      case 'compare': {
        const digests = message.bounds.map((bound) =>
          digestOf([...draft.values()].filter(({ offset }) => offset < bound)),
        );
        return this.wire.send({ type: 'digests', id, digests });
      }
      case 'drop':
        for (const [key, { offset }] of draft)
          if (message.bounds.findIndex((bound) => offset < bound) % 2 === 1) draft.delete(key);
        return;
      case 'reset':
        if (!message.compares) {
          draft.clear();
          copy.position = undefined;
        }
        return void (copy.isLive = false);
      case 'behind':
        return void (copy.isLive = false);
      case 'live':
        if (message.digest === digestOf(draft.values())) {
          this.#excused.delete(id);
          return this.#commit(copy);
        }
        if (!message.compares)
          this.faults.push(`a wrong digest of ${JSON.stringify(copy.question)}`);
        return this.#followAgain(copy, true);
      case 'records':
        if (message.isPartial) return;
        if (!copy.isLive) this.faults.push('a change before `live`');
        return this.#commit(copy);
      default:
        this.faults.push(JSON.stringify(message));
    }
  }

  #commit(copy: Copy): void {
    copy.isLive = true;
    copy.commit();
    if (copy === this.head) this.onMoment();
  }
}
