/** Tests that lost writes do not bring back what an erasure has taken, if the erasure is repeated after the restore. */
import { describe, expect, it } from 'vitest';
import { TRIP, board, chat, kids, startTrip } from '../testing/restored-trip.ts';
import { WirePage } from '../testing/wire-page.ts';

const DAY_MS = 86_400_000;
const amy = (bus: number) => ({ key: 'amy', value: { medical: 'PRIVATE', bus } });

const COMPLETE = { isErased: true, remaining: [] };
const naming = (key: string) => ({
  isErased: false,
  remaining: [{ topic: 'kids', records: 1, until: expect.stringContaining(`"${key}" in ${TRIP}`) }],
});

describe.each([false, true])('a row of an erased author (view: %s)', (hasView) => {
  async function start() {
    const trip = await startTrip({ hasView });
    const { world, server, open, accepted } = trip;
    const ann = await open('ann');
    const tea = await open('tea');
    await accepted(ann.room.publish(kids, amy(1)));
    const erase = (policy: 'erase' | 'keep' = 'erase', author = 'ann') =>
      world.result(server().eraseAuthor(author, { rows: { kids: policy } }));
    return { ...trip, ann, tea, erase };
  }

  it('does not return with the writes of others, but their other rows do', async () => {
    const { tea, open, accepted, restore, erase, rows } = await start();
    const bob = await open('bob');
    for (const bus of [2, 3]) void tea.room.publish(kids, amy(bus));
    await accepted(tea.room.publish(kids, amy(4)));
    await accepted(bob.room.publish(kids, amy(5)));
    for (const bus of [1, 2])
      await accepted(tea.room.publish(kids, { key: 'ben', value: { bus } }));
    await restore();
    await erase();
    await tea.comeBack();
    await bob.comeBack();
    expect(await rows()).toEqual({ ben: { bus: 2 } });
    expect([...tea.refusals, ...bob.refusals]).toEqual(Array(4).fill('Superseded'));
  });

  it('does not return behind an update', async () => {
    const { tea, accepted, restore, erase, rows } = await start();
    await accepted(tea.room.update(kids, 'amy', { bus: 2 }));
    await accepted(tea.room.publish(kids, amy(3)));
    await restore();
    await erase();
    await tea.comeBack();
    expect(await rows()).toEqual({});
  });

  it('does not return after a second restore', async () => {
    const { ann, tea, accepted, restore, erase, rows } = await start();
    await accepted(tea.room.publish(kids, amy(2)));
    await restore();
    await ann.comeBack();
    await tea.comeBack();
    await restore();
    await erase();
    await tea.comeBack();
    expect(await rows()).toEqual({});
  });

  it.each(['erase', 'keep'] as const)(
    'is found if it returns before the erasure (%s)',
    async (policy) => {
      const { world, server, tea, accepted, restore, erase, rows } = await start();
      for (const bus of [2, 3]) await accepted(tea.room.publish(kids, amy(bus)));
      await restore();
      await tea.comeBack();
      const found = async () =>
        (await world.result(server().eraseAuthor('ann', { dryRun: true }))).rows;
      expect(await found()).toMatchObject([{ key: 'amy', doubt: 'shared' }]);
      expect(await erase(policy)).toMatchObject({ isErased: true });
      expect(await rows()).toEqual(policy === 'keep' ? { amy: amy(3).value } : {});
      expect(await found()).toEqual([]);
    },
  );

  it.each([
    ['keep', 'ann'],
    ['erase', 'eve'],
  ] as const)("returns after an erasure with '%s' of %s", async (policy, author) => {
    const { ann, tea, accepted, restore, erase, rows } = await start();
    await accepted(tea.room.publish(kids, amy(2)));
    await restore();
    await erase(policy, author);
    // Only this version tells that eve had not written the row.
    if (author === 'eve') await ann.comeBack();
    await tea.comeBack();
    expect([await rows(), tea.refusals]).toEqual([{ amy: amy(2).value }, []]);
  });

  it('is stored by `resend` if it was refused for the erasure of somebody else', async () => {
    const { world, tea, accepted, restore, erase, rows } = await start();
    await accepted(tea.room.publish(kids, amy(2)));
    await restore();
    await erase('erase', 'eve');
    await tea.comeBack();
    expect([await rows(), tea.refusals]).toEqual([{}, ['Superseded']]);
    tea.front.onRefused((refusal) => void refusal.resend());
    await world.wait(5000);
    expect(await rows()).toEqual({ amy: amy(2).value });
  });

  it('returns as it was created again after the erasure', async () => {
    const { tea, accepted, leave, restore, erase, rows } = await start();
    await accepted(tea.room.publish(kids, amy(2)));
    leave();
    await erase();
    await tea.comeBack();
    for (const bus of [3, 4])
      await accepted(tea.room.publish(kids, { key: 'amy', value: { bus } }));
    await restore();
    await erase();
    await tea.comeBack();
    await erase();
    expect(await rows()).toEqual({ amy: { bus: 4 } });
  });

  /** Only the write of tea, who stays away, links that of bob to ann. */
  async function startUnlinked() {
    const trip = await start();
    const { tea, open, accepted, restore } = trip;
    const bob = await open('bob');
    await accepted(tea.room.publish(kids, amy(2)));
    await accepted(bob.room.publish(kids, amy(3)));
    for (const bus of [1, 2])
      await accepted(bob.room.publish(kids, { key: 'ben', value: { bus } }));
    await restore();
    return { ...trip, bob };
  }

  it('is refused if the version that links it to the author is not back', async () => {
    const { bob, erase, rows } = await startUnlinked();
    await erase();
    await bob.comeBack();
    expect([await rows(), bob.refusals]).toEqual([{ ben: { bus: 2 } }, ['Superseded']]);
  });

  it('returns without that version if the erasure has kept the rows', async () => {
    const { bob, erase, rows } = await startUnlinked();
    await erase('keep');
    await bob.comeBack();
    expect([(await rows())['amy'], bob.refusals]).toEqual([amy(3).value, []]);
  });

  it('is refused if only a later erasure has kept the rows', async () => {
    const { bob, erase, rows } = await startUnlinked();
    await erase();
    await erase('keep', 'eve');
    await bob.comeBack();
    expect([(await rows())['amy'], bob.refusals]).toEqual([undefined, ['Superseded']]);
  });

  it('waits for the versions in front of it, if somebody else was erased', async () => {
    const { world, ann, tea, bob, erase, rows } = await startUnlinked();
    await erase('erase', 'eve');
    for (const { page } of [bob, tea, ann]) {
      page.setOffline(false);
      await world.wait(15_000);
    }
    await world.wait(60_000);
    expect([(await rows())['amy'], bob.refusals, tea.refusals]).toEqual([amy(3).value, [], []]);
  });

  it('keeps a later erasure from being complete for a week', async () => {
    const { world, bob, leave, erase } = await startUnlinked();
    await bob.comeBack();
    expect(await erase('keep')).toMatchObject(COMPLETE);
    expect(await erase()).toMatchObject(naming('amy'));
    leave();
    for (const { time } of [...world.brokers, ...world.servers]) time.wallOffsetMs = 8 * DAY_MS;
    expect(await erase()).toMatchObject({ ...COMPLETE, compacted: ['kids'] });
  });

  it('leaves the disk at the next erasure, once it has been deleted', async () => {
    const { world, server, bob, erase, rows, countInFiles } = await startUnlinked();
    await bob.comeBack();
    const publish = (value: Record<string, unknown> | null) =>
      world.result(server().room(TRIP).publish(kids, { key: 'amy', value }));
    await publish(amy(4).value);
    expect(await erase()).toMatchObject(naming('amy'));
    await publish(null);
    await publish({ bus: 5 });
    expect(await erase()).toMatchObject(COMPLETE);
    expect([(await rows())['amy'], await countInFiles('PRIVATE')]).toEqual([{ bus: 5 }, 0]);
    expect(await erase()).toMatchObject({ ...COMPLETE, records: 0 });
  });

  it('does not return to a deleted room', async () => {
    const { world, server, ann, tea, accepted, restore, rows } = await start();
    await accepted(tea.room.publish(kids, amy(2)));
    await restore();
    await world.result(server().room(TRIP).delete());
    await tea.comeBack();
    await ann.comeBack();
    expect(await rows()).toEqual({});
  });
});

it('a row whose write has waited for the version in front of it is found, and not named', async () => {
  const { world, server, open, accepted, restore, rows } = await startTrip({
    hasView: true,
  });
  const ann = await open('ann');
  const bob = await open('bob');
  await accepted(ann.room.publish(kids, amy(1)));
  await accepted(bob.room.update(kids, 'amy', { bus: 2 }));
  await restore();
  bob.page.setOffline(false);
  await world.wait(20_000);
  await ann.comeBack();
  expect(await rows()).toEqual({ amy: amy(2).value });
  expect(await world.result(server().eraseAuthor('eve'))).toMatchObject(COMPLETE);
  await world.result(server().eraseAuthor('ann', { rows: { kids: 'erase' } }));
  expect(await rows()).toEqual({});
});

describe.each(['before', 'after'])('a row that returns %s the erasure', (order) => {
  async function expectStopped(
    { world, server, rows }: Awaited<ReturnType<typeof startTrip>>,
    comeBack: () => Promise<readonly string[]>,
  ): Promise<void> {
    if (order === 'before') await comeBack();
    const result = await world.result(server().eraseAuthor('ann', { rows: { kids: 'erase' } }));
    if (order === 'before') return expect(result).toMatchObject(naming('amy'));
    expect(await comeBack()).toContain('Superseded');
    expect(JSON.stringify(await rows())).not.toContain('PRIVATE');
  }

  it('is named or refused if it was written on the version of a lost mutation', async () => {
    const trip = await startTrip();
    const { open, accepted, restore } = trip;
    const ann = await open('ann');
    const tea = await open('tea');
    await accepted(ann.room.publish(kids, amy(1)));
    await accepted(tea.room.mutate(board));
    await accepted(tea.room.publish(kids, amy(2)));
    await restore();
    await expectStopped(trip, () => tea.comeBack().then(() => tea.refusals));
  });

  it('is named or refused if its server has not told which version it has replaced', async () => {
    const trip = await startTrip();
    const { world, open, accepted, restore } = trip;
    await accepted((await open('ann')).room.publish(kids, amy(1)));
    const { key, value } = amy(2);
    const connect = () => WirePage.open(world, 'tea', { writer: 'w' });
    const first = await connect();
    const answer = await first.answer(first.write(TRIP, 'kids', value, { key }));
    if (answer.type !== 'written') throw new Error('the write is refused');
    await restore();
    await expectStopped(trip, async () => {
      const page = await connect();
      const { sequence, acceptedMs, offset } = answer;
      const lost = { key, sequence, acceptedMs, origin: offset, isRepeated: true };
      const again = await page.answer(page.write(TRIP, 'kids', value, lost));
      return 'errorName' in again ? [again.errorName] : [];
    });
  });
});

it('a write that only claims to be lost leaves no note', async () => {
  const { world, open, accepted, countInFiles } = await startTrip();
  const ann = await open('ann');
  await accepted(ann.room.publish(kids, amy(1)));
  const connect = () => WirePage.open(world, 'eve', { writer: 'w' });
  const first = await connect();
  const answer = await first.answer(first.write(TRIP, 'kids', {}, { key: 'amy' }));
  if (answer.type !== 'written') throw new Error('the write is refused');
  for (const [at, isRepeated] of [false, true, false, true].entries()) {
    const page = await connect();
    const claim = { sequence: answer.sequence, origin: answer.proof, acceptedMs: at + 1 };
    await page.answer(page.write(TRIP, 'kids', {}, { ...claim, key: 'amy', isRepeated }));
  }
  expect([await countInFiles('former authors'), await countInFiles('heirs/')]).toEqual([0, 0]);
});

describe('an erased event', () => {
  it.each(['eraseAuthor', 'erase'])('loses an edit that has returned before %s', async (how) => {
    const { world, server, open, accepted, restore, events, countInFiles } = await startTrip();
    const ann = await open('ann');
    const tea = await open('tea');
    for (const value of ['first', 'second']) await accepted(ann.room.publish(chat, { value }));
    for (const [at, value] of ['PRIVATE', 'edited'].entries())
      await accepted(tea.room.edit(chat, tea.messages()[at]!, value));
    const [event] = await events();
    await restore();
    await tea.comeBack();
    expect(await countInFiles('PRIVATE')).toBe(1);
    if (how === 'erase') await world.result(server().room(TRIP).erase(chat, event!));
    else await world.result(server().eraseAuthor('ann'));
    expect(await countInFiles('PRIVATE')).toBe(0);
    await ann.comeBack();
    const left = how === 'erase' ? ['edited'] : [];
    expect((await events()).map(({ value }) => value)).toEqual(left);
  });

  it('leaves no note if its room was deleted since', async () => {
    const { world, server, events, countInFiles } = await startTrip();
    const room = server().room(TRIP);
    await world.result(room.publish(chat, { value: 'first' }));
    const [event] = await events();
    await world.wait(1000);
    await world.result(room.delete());
    expect(await world.result(room.erase(chat, event!))).toMatchObject({ isFound: false });
    expect(await countInFiles('event erasures')).toBe(0);
  });

  it.each(['eraseAuthor', 'erase'])('does not return after %s, nor does its edit', async (how) => {
    const { world, server, open, accepted, restore, events } = await startTrip();
    const ann = await open('ann');
    const tea = await open('tea');
    await accepted(ann.room.publish(chat, { value: 'PRIVATE' }));
    await accepted(tea.room.edit(chat, tea.messages()[0]!, 'PRIVATE, edited'));
    await accepted(tea.room.publish(chat, { value: 'other' }));
    const [event] = await events();
    await restore();
    if (how === 'erase') await world.result(server().room(TRIP).erase(chat, event!));
    else await world.result(server().eraseAuthor('ann'));
    await tea.comeBack();
    await ann.comeBack();
    expect(tea.refusals).toEqual(['Superseded']);
    expect(await events()).toMatchObject([{ value: 'other' }]);
  });
});
