/** An app whose mutation runs in an imitated database, which can lose calls, and a page of Ann. */
import type { Mutation, RefusedWrite } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { FoundLoss, GuardedOutsideCall, OutsideCall } from '@odradek/rooms/bridges';
import { ClientPage } from './client-page.ts';
import { add, boardApp, cards, startBoard } from './test-board.ts';

export const ROOM = 'team/1';
export const RECOVERY_MS = 5_000;

const appWithView = (mutation: Mutation, read: () => boolean) =>
  defineApp({
    topics: [cards],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read,
        write: { cards: () => true },
        view: { cards: () => true },
        mutations: [mutation],
      },
    },
  });

export async function start(hasView = false, client?: ClientPage['client']) {
  /** What a repeated call is told, by its sequence. */
  const relayed = new Map<number, { result: undefined; hasPublished: boolean }>();
  const database = {
    calls: new Set<number>(),
    source: 'db',
    isDown: false,
    isLocked: false,
    questions: 0,
  };
  const confined: number[] = [];
  /** For each attempt, whether the database would have to look for reused keys. Undefined if the call has no such check. */
  const lateness: (boolean | undefined)[] = [];
  let call: OutsideCall<unknown> | undefined;
  let position = 0;
  let incarnation = '';
  let mayRead = true;
  const outside: Mutation = {
    ...add,
    async runOutside(it) {
      if (relayed.has(it.sequence)) return { relayed: relayed.get(it.sequence)! };
      lateness.push((it as GuardedOutsideCall<unknown>).reuses?.isLate());
      if (database.isLocked) throw new Error('a row is locked');
      const terms = await (it as GuardedOutsideCall<unknown>).whyUndone?.(incarnation);
      if (terms && 'reason' in terms) return terms;
      const verdict = await (it as GuardedOutsideCall<unknown>).guarded?.(async () => ({}));
      if (verdict && 'reason' in verdict) return verdict;
      if (terms) confined.push(it.sequence);
      call = it;
      database.calls.add(it.sequence);
      return {};
    },
    callRecords: {
      async findMissing(calls) {
        if (database.isDown) throw new Error('the database is down');
        database.questions++;
        const missing = calls.filter(({ sequence }) => !database.calls.has(sequence));
        return { source: database.source, incarnation, missing };
      },
    },
  };
  const world = await startBoard(
    hasView ? appWithView(outside, () => mayRead) : boardApp([outside]),
    {
      servers: 2,
    },
  );
  const log = () => world.servers[0]!.server!.bridgePort().logOf('db');
  const restart = async (loss?: FoundLoss): Promise<void> => {
    incarnation = String(++position);
    await world.result(log().noteIncarnation(incarnation, async () => loss));
    await world.wait(RECOVERY_MS);
  };
  await restart();
  const page = new ClientPage(world, 'ann');
  if (client) page.client = client;
  page.server = 1;
  const front = page.front();
  const room = front.room(ROOM);
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  await page.lead();
  return {
    ...{
      world,
      database,
      page,
      front,
      room,
      refused,
      restart,
      outside,
      relayed,
      confined,
      lateness,
    },
    /** As a restart that no bridge has seen yet. */
    restartUnseen: (): void => void (incarnation = String(++position)),
    lose: () => restart({ topics: ['cards'], fromMs: 0 }),
    mend: () => world.result(log().noteMended(incarnation)).then(() => world.wait(RECOVERY_MS)),
    /** Only the app with a view has such a rule. */
    async setRight(isGiven: boolean): Promise<void> {
      mayRead = isGiven;
      await world.result(world.servers[0]!.server!.recheck({ user: 'ann' }));
      await world.wait(RECOVERY_MS);
    },
    comeBack: () => (page.setOffline(false), world.wait(RECOVERY_MS)),
    /** Resolves with the sequence of the call. */
    async commit(
      key: string,
      beforeRelay?: () => void,
      make = (): unknown => room.mutate(add, key),
      hasRow = false,
    ): Promise<number> {
      call = undefined;
      make();
      await world.until(() => call !== undefined);
      const { writer, sequence, user } = call!;
      beforeRelay?.();
      const change = {
        ...{ position: ++position, transaction: key, key: null, value: null, version: 1 },
        ...{ author: user.id || null, isOfTable: false, hasMore: false },
        call: { writer, sequence, result: undefined },
      };
      const row = { ...change, key, value: new TextEncoder().encode('{"n":1}'), call: undefined };
      const changes = hasRow ? [row, { ...change, position: ++position }] : [change];
      await world.result(log().write(ROOM, 'cards', changes));
      await world.wait(200);
      return sequence;
    },
  };
}
