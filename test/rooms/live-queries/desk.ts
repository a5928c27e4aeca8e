/** A room with tickets that have a view, in virtual time. It remembers all writes, so it knows each answer at each offset. */
import {
  defineApp,
  table,
  topic,
  type LimitOptions,
  type User,
  type ViewRule,
} from '@odradek/rooms/strict';
import { startBoard, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { selectionOf, wholeTable } from '../../../packages/rooms/src/queries/selection.ts';
import { headOf, nameOf } from '../../../packages/rooms/src/queries/virtual-topic.ts';

export const ROOM = 'desk/1';
export const HEAD = headOf('tickets');

export interface Row {
  readonly n: number;
  readonly owner?: string;
  readonly price?: number;
  readonly pad?: string;
}

const indexes = { n: ['n'], price: ['price'] } as const;
export const tickets = topic<Row>('tickets', { keep: 'latest', indexes });
export const notes = table<Row>(tickets, 'notes', { indexes });
export const TABLES = { tickets, notes };
export type TableName = keyof typeof TABLES;

/** Without a limit it is the whole table, and with 0 a count. */
export interface Question {
  readonly of: TableName;
  readonly index?: 'n' | 'price';
  readonly from?: number;
  readonly order?: 'asc' | 'desc';
  readonly limit?: number;
}

export function nameFor({ of, index, from, order, limit }: Question): string {
  if (limit === undefined) return nameOf('tickets', wholeTable(of === 'notes' ? of : ''));
  const filter = index ? { index, where: { [index]: { gte: from } } } : {};
  return nameOf('tickets', selectionOf(TABLES[of], { ...filter, order }, limit));
}

interface Written {
  readonly of: TableName;
  readonly key: string;
  readonly value: Row | null;
  readonly offset: number;
}

export class Desk {
  /** They see all. Others see their own tickets, without prices. */
  readonly bosses = new Set(['boss']);
  /** The keys of tickets that the view hides from everybody. */
  readonly banned = new Set<string>();
  /** What `authenticate` adds to each user. No view reads it. */
  extras: object = {};
  readonly history: Written[] = [];
  viewCalls = 0;
  world!: RoomsWorld;

  static async start(
    limits: LimitOptions = {},
    options: Parameters<typeof startBoard>[1] = {},
  ): Promise<Desk> {
    const desk = new this();
    desk.world = await startBoard(desk.app(limits), {
      stores: { memoryBytes: 2 ** 18 },
      ...options,
    });
    return desk;
  }

  /** A token is a user's id, and anything behind a space. */
  app(limits: LimitOptions = {}) {
    return defineApp({
      topics: { tickets, notes, chat: topic('chat', { keep: 'forever' }) },
      limits,
      authenticate: (request, { token }) => {
        const id = token?.split(' ')[0] ?? request.headers.get('x-user')!;
        return { id, name: this.bosses.has(id) ? 'Boss' : 'Guest', ...this.extras };
      },
      rooms: {
        'desk/:id': {
          read: () => true,
          write: { tickets: () => true, notes: () => true },
          view: {
            tickets: ({ id, name }, { key, value }) => {
              this.viewCalls++;
              if (this.banned.has(key)) return false;
              return name === 'Boss' || (value.owner === id && { except: ['price'] });
            },
            ...this.furtherViews(),
          },
        },
      },
    });
  }

  protected furtherViews(): Partial<Record<TableName, ViewRule<User, unknown, Row>>> {
    return {};
  }

  get server() {
    return this.world.servers[0]!.server!;
  }

  async write(of: TableName, key: string, value: Row | null): Promise<void> {
    const { offset } = await this.server.room(ROOM).publish(TABLES[of], { key, value });
    this.history.push({ of, key, value, offset });
  }

  /** Also waits until pages can have it. */
  async put(of: TableName, key: string, value: Row | null): Promise<void> {
    await this.world.result(this.write(of, key, value));
    await this.world.wait(100);
  }

  /** Under the keys k0, k1 and so on. */
  async fill(
    of: TableName,
    count: number,
    more: (n: number) => Partial<Row> = () => ({}),
  ): Promise<void> {
    const writes = Array.from({ length: count }, (_, n) =>
      this.write(of, `k${n}`, { n, ...more(n) }),
    );
    await this.world.result(Promise.all(writes));
  }

  /** By key, with the count or whether more rows follow under ''. */
  answer(
    question: Question,
    user: string,
    offset = Infinity,
    isBoss = this.bosses.has(user),
  ): Record<string, unknown> {
    const { of, index, from = -Infinity, order, limit } = question;
    const written = this.history
      .filter((it) => it.of === of && it.offset <= offset)
      .sort((a, b) => a.offset - b.offset);
    const rows = [...new Map(written.map(({ key, value }) => [key, value]))]
      .flatMap(([key, value]): [string, Row][] => {
        if (value === null) return [];
        if (isBoss || of === 'notes') return [[key, value]];
        const { price: _, ...rest } = value;
        return value.owner === user ? [[key, rest]] : [];
      })
      .filter(([, value]) => !index || value[index]! >= from)
      .sort(
        ([key, one], [other, two]) =>
          (index && one[index]! - two[index]!) || (key < other ? -1 : 1),
      );
    if (order === 'desc') rows.reverse();
    const summary =
      limit === undefined ? {} : { '': limit === 0 ? rows.length : rows.length > limit };
    return { ...Object.fromEntries(rows.slice(0, limit)), ...summary };
  }
}
