/** Tests that a call which a restore has lost returns with all its rows or none, in virtual time. */
import { mutation, type Mutation, type RefusedWrite } from '@odradek/rooms';
import { expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage } from '../testing/client-page.ts';
import { boardApp, cards, startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const RECOVERY_MS = 5_000;

/** Each takes 30 from the row `ann`, and does something to the row `pot`. */
const pay = mutation('pay', {
  topic: cards,
  args: 'json',
  async run(tx, how) {
    await tx.set('ann', { n: (await tx.get('ann'))!.n - 30 });
    if (how === 'adds to') await tx.set('pot', { n: ((await tx.get('pot'))?.n ?? 0) + 30 });
    else if (how === 'replaces') await tx.set('pot', { n: 30 });
    else await tx.delete('pot');
  },
});

/** The call is lost. Before its page returns, the pot gets the value `later`. */
async function lose(how: string, later: { readonly n: number } | null) {
  const world = await startBoard(boardApp([pay as Mutation]));
  const server = () => world.servers[0]!.server!.room(name);
  await world.result(server().publish(cards, { key: 'ann', value: { n: 100 } }));
  await world.result(server().publish(cards, { key: 'pot', value: { n: 0 } }));
  const restore = await backUp(world);
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  await page.lead();
  await world.result((await world.result(front.room(name).mutate(pay, how))).settled());
  await world.wait(10);
  page.setOffline(true);
  await restore();
  await world.result(server().publish(cards, { key: 'pot', value: later }));
  page.setOffline(false);
  await world.wait(RECOVERY_MS);
  await world.result(front.flush());
  const rows = async () =>
    Object.fromEntries((await world.result(server().read(cards))).map((it) => [it.key, it.value]));
  return { world, rows, refused };
}

it.each([
  ['adds to', { n: 5 }, { ann: { n: 70 }, pot: { n: 35 } }],
  ['deletes', null, { ann: { n: 70 } }],
])('a lost call that %s a row which is now %j returns whole', async (how, later, expected) => {
  const { rows, refused } = await lose(how, later);
  expect([await rows(), refused]).toEqual([expected, []]);
});

it.each([
  ['adds to', null],
  ['replaces', null],
  ['replaces', { n: 5 }],
])('a lost call that %s a row which is now %j is refused whole', async (how, later) => {
  const { world, rows, refused } = await lose(how, later);
  expect(await rows()).toEqual({ ann: { n: 100 }, pot: later ?? undefined });
  expect(refused).toMatchObject([{ errorName: 'Superseded', mutation: 'pay', value: how }]);
  await world.result((await world.result(refused[0]!.resend())).settled());
  expect(await rows()).toEqual({ ann: { n: 70 }, pot: { n: 30 } });
});
