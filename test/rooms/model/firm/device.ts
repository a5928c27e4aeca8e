/** One user's page, with what the model expects of it. It searches all that it receives for what is hidden. */
import type { Connection } from '@odradek/ports';
import { count, query, totals } from '@odradek/rooms';
import type { CountSnapshot, LiveStore, Query, Room, TotalsSnapshot } from '@odradek/rooms';
import type { RoomFront } from '@odradek/rooms/client';
import { ClientPage, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { storedRecords } from '../../../../packages/simulator/src/testing/stored-rows.ts';
import { plainTreeOf, type Tree } from '../relations.ts';
import { ROOM, TABLES, audit, orders, parts } from './app.ts';
import { optionsOf } from './asking.ts';
import { sieveNameOf, watchFrames } from './frames.ts';
import {
  emptyFirm,
  secretsIn,
  type Change,
  type Firm,
  type Order,
  type Person,
  type Question,
} from './model.ts';
import type { Sieve } from './sieves.ts';

const SECRET_LENGTH_MAX = 20;

/** The client of an earlier version. */
export type EarlierClient = ClientPage['client'] & {
  topic(name: string, options: object): typeof orders;
};

export interface OpenQuery {
  readonly question: Question;
  readonly rows: Query<Order>;
  readonly count: LiveStore<CountSnapshot>;
  readonly totals: LiveStore<TotalsSnapshot> | undefined;
  limit: number;
  /** How many rows it has asked for in front of its start. */
  previous: number;
  /** Whether it has had the server's answer for its present limit until the page went offline. */
  isCurrent: boolean;
  close(): void;
}

function keysIn({ key, related = {} }: Tree): string[] {
  const rows = Object.values(related).flatMap((it) => (typeof it === 'object' ? it : []));
  return [key, ...rows.flatMap(keysIn)];
}

export class Device {
  readonly page: ClientPage;
  readonly person: Person;
  readonly orders: typeof orders;
  readonly isEarlier: boolean;
  /** Whether it also shows all orders. */
  readonly hasAll: boolean;
  front!: RoomFront;
  room!: Room;
  queries: OpenQuery[] = [];
  isOnline = true;
  showsPresence = false;
  /** What it saw when it was last online. */
  copy = emptyFirm();
  readonly outbox: { readonly id: number; readonly change: Change }[] = [];
  /** The secrets that it could see at some time while it was online. */
  readonly allowed = new Set<string>();
  /** Each state that it could see since it has last caught up. */
  recent: Firm[] = [];
  /** Each state of which it may have stored answers. */
  past: Firm[] = [];
  /** The states that a restore has undone. It must show none of them once it has been online. */
  readonly undone = new Set<Firm>();
  /** The questions of the queries that it has closed. */
  readonly closed: Question[] = [];
  /** So many more bytes arrive before its connection is lost. */
  bytesUntilCut = Infinity;
  /** From such a loss until it has caught up, its answers may differ in age. */
  isCutOff = false;
  /** Whether rows of its user have been erased. */
  wasErased = false;
  /** The earlier client keeps the receipts of erased writes, and may take them for lost at each later restore. */
  restoresAfterErasure = 0;
  /** Each of them hears of such a loss. That includes the closed tabs, whose fronts go on. */
  tabCount = 0;
  /** After a restore, the server refuses the earlier client's writes until a connection has outlasted its backlog. */
  isInDoubt = false;
  /** The rows of the writes that it had received before a restore lost them, until it is online again. */
  lostKeys = new Set<string>();
  readonly #sieves = new Map<string, Sieve[]>();

  constructor(world: RoomsWorld, person: Person, hasAll: boolean, earlier?: EarlierClient) {
    this.page = new ClientPage(world, person.id, person.id);
    this.person = person;
    this.hasAll = hasAll;
    this.isEarlier = earlier !== undefined;
    this.orders = earlier?.topic('orders', { keep: 'latest' }) ?? orders;
    this.page.client = earlier ?? this.page.client;
    this.page.onConnection = (connection) => this.#watch(connection);
  }

  /** Opens a new tab with the same queries. */
  async load(): Promise<void> {
    if (this.page.session !== undefined) {
      this.room.leave();
      this.page.crash();
    }
    this.front = this.page.front();
    this.tabCount++;
    await this.page.lead();
    const room = (this.room = this.front.room(ROOM));
    this.front.onRefused(() => {});
    if (this.hasAll) room.rows(this.orders).subscribe(() => {});
    if (this.showsPresence) {
      room.presence.subscribe(() => {});
      room.presence.set('here');
    }
    if (this.isEarlier) return;
    for (const store of [room.rows(parts), this.lastEvents(), count(room, audit)])
      store.subscribe(() => {});
    for (const { question, limit, previous, isCurrent } of this.queries.splice(0))
      this.open(question, isCurrent && limit === question.limit && previous === 0);
  }

  lastEvents(): Query<{ order: string; by: string }> {
    return query(this.room, audit, { order: 'desc', limit: 3 });
  }

  open(question: Question, isCurrent = false): void {
    const options = optionsOf(question, TABLES);
    if (question.sieve) {
      const name = sieveNameOf(question);
      this.#sieves.set(name, [...(this.#sieves.get(name) ?? []), question.sieve]);
    }
    const rows = query(this.room, orders, options.query as never);
    if (this.queries.some((it) => it.rows.loadMore === rows.loadMore)) return;
    const stores = {
      rows,
      count: count(this.room, orders, options.count as never),
      totals: question.grouping && totals(this.room, orders, options.totals as never),
    };
    const ends = Object.values(stores).map((it) => it?.subscribe(() => {}));
    const close = (): void => ends.forEach((end) => end?.());
    this.queries.push({
      ...stores,
      question,
      limit: question.limit,
      previous: 0,
      isCurrent,
      close,
    });
  }

  /** The keys of the rows that it shows in complete answers, with the related ones. */
  shown(): string[] {
    const all = this.hasAll ? [...this.room.rows(this.orders).getSnapshot().rows.values()] : [];
    const rows = this.queries
      .map((it) => it.rows.getSnapshot())
      .flatMap((it) => (it.isComplete ? it.rows : []));
    return [...new Set([...all, ...rows].map(plainTreeOf).flatMap(keysIn))];
  }

  /** In its copies, also in those that nothing shows. */
  async storedSecrets(): Promise<string[]> {
    const records = await storedRecords(this.page.storage);
    return records.flatMap(({ key, value }) => secretsIn(key + Buffer.from(value).toString()));
  }

  #watch(connection: Connection): void {
    const start = connection.start.bind(connection);
    const send = connection.send.bind(connection);
    const report = (leak: string): void =>
      this.page.world.violate(`a frame to ${this.person.id} has ${leak}`);
    const frames = watchFrames(() => this.recent, this.#sieves, report);
    connection.send = (chunks) => {
      for (const chunk of chunks) frames.sent(chunk);
      return send(chunks);
    };
    let tail = '';
    let isCut = false;
    connection.start = (handler) =>
      start({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes: (bytes) => {
          if (isCut) return;
          const text = tail + Buffer.from(bytes).toString('latin1');
          for (const secret of secretsIn(text)) if (!this.allowed.has(secret)) report(secret);
          // The next bytes may end a secret that has begun here.
          tail = text.slice(-SECRET_LENGTH_MAX).match(/[\w.-]*$/)![0];
          frames.received(bytes);
          handler.onBytes(bytes.subarray(0, this.bytesUntilCut), false);
          if ((this.bytesUntilCut -= bytes.length) >= 0) return;
          [isCut, this.isCutOff, this.bytesUntilCut] = [true, true, Infinity];
          connection.destroy();
        },
      });
  }
}
