/** A page of 2050c415 does not know which of its writes are calls in a database, and that database loses one. */
import type { Mutation, RefusedWrite } from '@odradek/rooms';
import type { OutsideCall, OutsideChange } from '@odradek/rooms/bridges';
import { ClientPage, add, boardApp, cards, startBoard } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const ROOM = 'team/1';
const RECOVERY_MS = 10_000;

it.each(['stays online', 'returns', 'returns with this release'])(
  'a page of 2050c415 that %s is told of its lost call, once',
  async (how) => {
    const files = await storedData<StoredFiles>('rooms-client-2050c415');
    const url = `data:text/javascript;base64,${files['client.mjs']}`;
    const earlier = (await import(url)) as EarlierClient;
    const calls = new Map<unknown, number>();
    let position = 0;
    const changeOf = (call?: OutsideChange['call']): OutsideChange => ({
      ...{ position: ++position, transaction: String(position), version: 1, author: 'ann' },
      ...{ key: call ? null : 'other', value: null, isOfTable: false, hasMore: false },
      ...(call && { call }),
    });
    const outside: Mutation = {
      ...add,
      async runOutside({ writer, sequence, args }: OutsideCall<unknown>) {
        calls.set(args, sequence);
        // Another transaction ends the batch, so the call's record does not name the bridge.
        const changes = [changeOf({ writer, sequence, result: undefined }), changeOf()];
        void log.write(ROOM, 'cards', changes);
        return {};
      },
      callRecords: {
        findMissing: async (all) => ({
          source: 'db',
          missing: all.filter(({ sequence }) => ![...calls.values()].includes(sequence)),
        }),
      },
    };
    const world = await startBoard(boardApp([outside]));
    const log = world.servers[0]!.server!.bridgePort().logOf('db');
    await world.result(log.noteIncarnation('first'));
    await world.wait(10);

    const page = new ClientPage(world, 'ann');
    const present = page.client;
    page.client = earlier;
    const front = page.front();
    const room = front.room(ROOM);
    const refused: RefusedWrite[] = [];
    front.onRefused((write) => refused.push(write));
    await page.lead();
    for (const key of ['kept', 'lost']) await world.result(room.mutate(add, key));
    await world.result(room.publish(cards, { key: 'plain', value: { n: 1 } }));
    await world.result(front.flush());
    await world.wait(RECOVERY_MS);

    page.setOffline(how !== 'stays online');
    calls.delete('lost');
    await world.result(log.noteIncarnation('second'));
    if (how === 'returns with this release') {
      page.crash();
      page.client = present;
      await page.lead();
    }
    page.setOffline(false);
    await world.wait(RECOVERY_MS);
    expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'lost' }]);

    const sentWrites = (): number => page.sent.filter(({ type }) => type === 'write').length;
    const before = sentWrites();
    page.setOffline(true);
    page.setOffline(false);
    await world.wait(RECOVERY_MS);
    expect([sentWrites(), refused.length, page.errors]).toEqual([before, 1, []]);
    expect([...calls.keys()]).toEqual(['kept']);
  },
);
