/** Tests what the server does under a view for pages whose code cannot change. */
import type { Position, RoomRecord } from '@odradek/rooms/records';
import { decodeRecords } from '@odradek/rooms/wire';
import { WirePage } from '@odradek/simulator/testing/rooms';
import { expect, it } from 'vitest';
import { Desk, ROOM, tickets } from './desk.ts';

/** A tab from before views. It keeps a row through a reset unless the offset or the time differs. */
class OldTab {
  rows = new Map<string, RoomRecord>();
  position: Position | undefined;
  loads = 0;

  async connect({ world }: Desk): Promise<void> {
    const wire = await WirePage.open(world, 'ann');
    let arrived: RoomRecord[] = [];
    wire.onFrame = (message, body) => {
      if (message.type === 'reset') arrived = [];
      if (message.type === 'records') arrived.push(...decodeRecords(body));
      if (message.type === 'live') this.#show(arrived);
    };
    wire.send({ type: 'join', room: ROOM });
    wire.request({
      type: 'follow',
      room: ROOM,
      topic: 'tickets',
      after: this.position,
      changes: true,
    });
    await world.wait(2000);
    wire.connection.destroy();
  }

  #show(records: RoomRecord[]): void {
    const { offset, timestampMs } = records.at(-1)!;
    const kept = (row: RoomRecord): RoomRecord => {
      const known = this.rows.get(row.key!);
      return known?.offset === row.offset && known.timestampMs === row.timestampMs ? known : row;
    };
    this.rows = new Map(records.filter(({ key }) => key).map((row) => [row.key!, kept(row)]));
    this.position = { offset, timestampMs };
    this.loads++;
  }

  get fields(): string[] {
    return Object.keys(JSON.parse(Buffer.from(this.rows.get('k0')!.value!).toString()));
  }
}

class CuttingDesk extends Desk {
  hidden: ('owner' | 'price')[] = [];

  protected override furtherViews() {
    return { tickets: () => this.hidden.length === 0 || { except: this.hidden } };
  }
}

it('takes a newly hidden field from a tab from before views, whatever shift that tab has', async () => {
  const desk = (await CuttingDesk.start()) as CuttingDesk;
  await desk.fill('tickets', 1, () => ({ owner: 'ann', price: 1 }));
  const { timestampMs } = (await desk.world.result(desk.server.room(ROOM).get(tickets, 'k0')))!;
  // A page without a position is given the first shifts.
  for (const shiftMs of [1, 2, 3]) {
    const tab = new OldTab();
    desk.hidden = ['owner'];
    await tab.connect(desk);
    expect(tab.fields).toEqual(['n', 'price']);
    tab.rows.set('k0', { ...tab.rows.get('k0')!, timestampMs: timestampMs - shiftMs });
    tab.position = undefined;
    desk.hidden = ['price'];
    await tab.connect(desk);
    expect(tab.fields).toEqual(['n', 'owner']);
  }
});

it('loads such a tab once if its position tells its shift, or if it gets whole rows', async () => {
  const desk = (await CuttingDesk.start()) as CuttingDesk;
  await desk.fill('tickets', 1, () => ({ owner: 'ann', price: 1 }));
  const tab = new OldTab();
  await tab.connect(desk);
  for (const hidden of ['owner', 'price', 'owner'] as const) {
    desk.hidden = [hidden];
    await tab.connect(desk);
    expect(tab.fields).toEqual(['n', 'owner', 'price'].filter((name) => name !== hidden));
  }
  expect(tab.loads).toBe(4);
});

it('tells a page of 0.3.0 why it waits under steady rechecks, and serves it in the next pause', async () => {
  const desk = await Desk.start({ user: { scannedRowsPerSecond: 40 } });
  await desk.fill('tickets', 1500, () => ({ owner: 'ann' }));
  const wire = await WirePage.open(desk.world, 'ann');
  wire.send({ type: 'join', room: ROOM });
  const wishes = { changes: true, differs: false, views: true } as const;
  wire.request({ type: 'follow', room: ROOM, topic: 'tickets', ...wishes });
  for (let n = 0; n < 30; n++) {
    await desk.world.wait(1000);
    await desk.world.result(desk.server.recheck());
  }
  expect(wire.all('live')).toEqual([]);
  expect(wire.all('dropped')).toMatchObject([
    { errorName: 'PageOutdated', reason: expect.stringContaining('reload') },
  ]);
  await desk.world.until(() => wire.all('live').length > 0);
});
