/** A page of 2050c415 has a pending call when a restore takes back a change that it has shown of the database. */
import { describe, expect, it } from 'vitest';
import { backUp } from '../../packages/simulator/src/testing/backups.ts';
import { ROOM, start } from '../../packages/simulator/src/testing/database-world.ts';
import { add, cards } from '../../packages/simulator/src/testing/test-board.ts';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const SETTLING_MS = 15_000;

async function earlierClient(): Promise<EarlierClient> {
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  return import(`data:text/javascript;base64,${files['client.mjs']}`);
}

async function startPending(hasView: boolean) {
  const earlier = await earlierClient();
  const started = await start(hasView, earlier);
  const { world, page, room, database, refused, comeBack } = started;
  const put = (n: number) =>
    world.result(world.servers[0]!.server!.room(ROOM).publish(cards, { key: 'a', value: { n } }));
  room.rows(earlier.topic('cards', { keep: 'latest' })).subscribe(() => {});
  await put(1);
  const restoreLog = await backUp(world);
  await put(2);
  await world.wait(SETTLING_MS);
  page.setOffline(true);
  await world.result(room.mutate(add, 'a'));
  await world.wait(SETTLING_MS);
  async function outcome() {
    await comeBack();
    await world.until(() => refused.length + database.calls.size > 0);
    return refused[0]?.errorName ?? 'run';
  }
  return { ...started, put, restoreLog, outcome };
}

describe.each([false, true])('a pending call of an earlier page (view: %s)', (hasView) => {
  it('is refused after the room has been reconciled, and runs if it is resent', async () => {
    const { world, page, room, refused, put, lose, mend, commit, comeBack, outcome } =
      await startPending(hasView);
    await lose();
    await put(1);
    await mend();
    expect(await outcome()).toBe('Superseded');
    await commit('a', undefined, () => refused[0]!.resend());

    // The loss does not count against what the page does on the reconciled rows.
    await world.wait(SETTLING_MS);
    page.setOffline(true);
    await world.result(room.mutate(add, 'b'));
    await commit('b', undefined, comeBack);
    expect(refused).toHaveLength(1);
  });

  it('is refused before the room has been reconciled', async () => {
    const { lose, outcome } = await startPending(hasView);
    await lose();
    expect(await outcome()).toBe('Superseded');
  });

  it('is refused if the log has gone back, too', async () => {
    const { restoreLog, restart, outcome } = await startPending(hasView);
    await restoreLog();
    await restart();
    expect(await outcome()).toBe('Superseded');
  });

  it('runs after a restart of the database', async () => {
    const { put, restart, outcome } = await startPending(hasView);
    await restart();
    await put(3);
    expect(await outcome()).toBe('run');
  });

  it('runs if the reconciliation has changed nothing in its room', async () => {
    const { lose, mend, outcome } = await startPending(hasView);
    await lose();
    await mend();
    expect(await outcome()).toBe('run');
  });
});

it('an earlier page repeats a lost call with the proof of what that has shown', async () => {
  const { world, page, room, confined, commit, comeBack } = await start(
    false,
    await earlierClient(),
  );
  await commit('kept');
  const restoreLog = await backUp(world);
  const sequence = await commit('lost', undefined, () => room.mutate(add, 'lost'), true);
  page.setOffline(true);
  await restoreLog();
  await comeBack();
  await world.until(() => confined.length > 0);
  expect(page.sent.findLast(({ type }) => type === 'write')).toMatchObject({
    sequence,
    origin: expect.stringMatching(/^[\da-f]{24}$/),
  });
});
