/** Tests that an event keeps its shared id when its page sends it again after a restore. */
import { utf8Encode } from '@odradek/protocol/utf8';
import { sharedIdOf } from '@odradek/rooms';
import { ImportWriter } from '@odradek/rooms/operator';
import { describe, expect, it } from 'vitest';
import { TRIP, chat, startTrip } from '../testing/restored-trip.ts';
import { WirePage } from '../testing/wire-page.ts';
import { WALL_ORIGIN_MS } from '../time/virtual-clock.ts';
import { startClient } from '../workload/client-host.ts';

const UNCLEAR = { errorName: 'EventUnclear', message: expect.stringContaining('`author`') };

async function startWithQuestion() {
  const trip = await startTrip();
  const ann = await trip.open('ann');
  const bob = await trip.open('bob');
  await trip.accepted(ann.room.publish(chat, { value: 'Who drives?' }));
  return { ...trip, ann, bob, id: sharedIdOf(bob.messages()[0]!)! };
}

describe('the shared id of a resent event', () => {
  it('stays the same for pages and handlers, also after a second restore', async () => {
    const { ann, bob, id, accepted, restore, events, handled } = await startWithQuestion();
    await accepted(bob.room.publish(chat, { value: id }));
    const replyId = sharedIdOf(ann.messages()[1]!);
    for (let round = 0; round < 2; round++) {
      await restore();
      await bob.comeBack();
      await ann.comeBack();
      for (const messages of [ann.messages(), bob.messages()])
        expect(messages.map(sharedIdOf)).toEqual([replyId, id]);
      expect(bob.messages()[1]).toMatchObject({ id, offset: (await events())[1]!.offset });
      expect(handled.at(-1)).toBe(`written ${id}`);
    }
  });

  it('stays the same with a pending edit, an edit, a further restore and a removal', async () => {
    const { world, ann, bob, id, accepted, restore, handled } = await startWithQuestion();
    await restore();
    await ann.comeBack();
    await bob.comeBack();
    bob.page.setOffline(true);
    await world.result(bob.room.edit(chat, bob.messages()[0]!, 'Who flies?'));
    await world.until(() => bob.messages()[0]!.isPending);
    expect(sharedIdOf(bob.messages()[0]!)).toBe(id);
    await bob.comeBack();
    expect(handled.at(-1)).toBe(`edited ${id}`);

    // The edit returns before its event.
    await restore();
    await bob.comeBack();
    await ann.comeBack();
    for (const messages of [ann.messages(), bob.messages()])
      expect(messages.map((it) => [it.value, sharedIdOf(it)])).toEqual([['Who flies?', id]]);
    expect([ann.refusals, bob.refusals]).toEqual([[], []]);
    await accepted(bob.room.remove(chat, bob.messages()[0]!));
    expect(handled.at(-1)).toBe(`removed ${id}`);
  });

  it('lets a pending edit find its event after a second restore', async () => {
    const { world, ann, bob, restore, events, leave } = await startWithQuestion();
    await restore();
    await ann.comeBack();
    await bob.comeBack();
    leave();
    await world.result(bob.room.edit(chat, bob.messages()[0]!, 'Who flies?'));
    await restore();
    await ann.comeBack();
    await bob.comeBack();
    expect([await events(), bob.refusals]).toMatchObject([[{ value: 'Who flies?' }], []]);
  });

  it('is named by an erasure, which can then be repeated after a second restore', async () => {
    const { world, server, ann, id, accepted, restore, events, leave, logged } =
      await startWithQuestion();
    await restore();
    await ann.comeBack();
    await accepted(ann.room.edit(chat, ann.messages()[0]!, 'Who flies?'));
    leave();
    const [event] = await events();
    const { first } = await world.result(server().room(TRIP).erase(chat, event!));
    expect(`${first?.offset}@${first?.timestampMs}`).toBe(id);
    expect(logged()).toContain('name its first offset and time');
    await restore();
    await world.result(server().room(TRIP).erase(chat, first!));
    await ann.comeBack();
    expect([await events(), ann.refusals]).toEqual([[], ['Superseded', 'EventMissing']]);
  });

  it.each(['first', 'second'])(
    'lets an erasure by its %s position take an edit that waits after a second restore',
    async (which) => {
      const { world, server, ann, bob, accepted, restore, events, leave } =
        await startWithQuestion();
      const [first] = await events();
      await restore();
      await ann.comeBack();
      await bob.comeBack();
      const [second] = await events();
      await accepted(bob.room.edit(chat, bob.messages()[0]!, 'Who flies?'));
      leave();
      await restore();
      await bob.comeBack();
      const named = which === 'first' ? first! : second!;
      await world.result(server().room(TRIP).erase(chat, named));
      await ann.comeBack();
      expect((await events()).map((it) => it.value)).not.toContain('Who flies?');
    },
  );

  it('does not keep the message from being published again', async () => {
    const { world, server, ann, bob, id, accepted, restore } = await startWithQuestion();
    await restore();
    await ann.comeBack();
    await bob.comeBack();
    const forward = async (): Promise<void> => {
      const { value, headers } = bob.messages()[0]!;
      await accepted(bob.room.publish(chat, { value, headers }));
      await world.result(server().room(TRIP).publish(chat, { value, headers }));
    };
    await forward();
    await accepted(bob.room.edit(chat, bob.messages()[0]!, 'Who flies?'));
    await forward();
    await world.until(() => bob.messages().length === 5);
    expect(bob.messages().map((it) => [sharedIdOf(it) === id, it.editedMs !== undefined])).toEqual([
      [true, true],
      ...Array.from({ length: 4 }, () => [false, false]),
    ]);
  });

  it('is not given to a write that has got its offset and has claimed its time', async () => {
    const { world, open, ann, id, restore } = await startWithQuestion();
    const [offset, acceptedMs] = id.split('@').map(Number);
    const connect = () => WirePage.open(world, 'eve', { writer: 'w' });
    await restore({ isOffsetTaken: false });
    const first = await connect();
    const sequence = first.write(TRIP, 'chat', 'false', { acceptedMs, isRepeated: true });
    await first.answer(sequence);
    const second = await connect();
    const repeated = { sequence, isRepeated: true };
    const answer = await second.answer(second.write(TRIP, 'chat', 'false', repeated));
    if (answer.type !== 'written') throw new Error('the write is refused');
    expect(answer).toMatchObject({ offset, acceptedMs });

    await restore();
    const third = await connect();
    const claim = { ...repeated, acceptedMs, origin: answer.proof };
    await third.answer(third.write(TRIP, 'chat', 'false', claim));
    await ann.comeBack();
    const bob = await open('bob');
    await world.until(() => bob.messages().length > 0);
    expect(bob.messages().map((it) => [it.author, sharedIdOf(it) === id])).toEqual([
      ['eve', false],
      ['ann', true],
    ]);
  });

  it('is given to one new write of the same page, and only if the event is lost', async () => {
    const { world, open, restore } = await startTrip();
    const connect = (user: string) => WirePage.open(world, user, { writer: 'w' });
    const first = await connect('ann');
    const answer = await first.answer(first.write(TRIP, 'chat', 'first'));
    if (answer.type !== 'written') throw new Error('the write is refused');
    let { sequence } = answer;
    const origin = `${answer.proof}~${sequence}`;
    async function namedAfter(...writes: (readonly [user: string, value: string])[]) {
      for (const [user, value] of writes) {
        const page = await connect(user);
        await page.answer(page.write(TRIP, 'chat', value, { origin, sequence: ++sequence }));
      }
      const bob = await open('bob');
      await world.until(() => bob.messages().at(-1)?.value === writes.at(-1)![1]);
      return bob
        .messages()
        .flatMap((it) => (origin.includes(`~${sharedIdOf(it)}_`) ? it.value : []));
    }
    expect(await namedAfter(['ann', 'too early'])).toEqual(['first']);
    await restore();
    expect(await namedAfter(['eve', 'of eve'], ['ann', 'again'], ['ann', 'copy'])).toEqual([
      'again',
    ]);
  });

  it('is given neither to another write nor to a copy of the event', async () => {
    const { world, open, restore, logged } = await startTrip();
    const connect = (user: string) => WirePage.open(world, user, { writer: 'w' });
    const first = await connect('ann');
    const answer = await first.answer(first.write(TRIP, 'chat', 'first'));
    if (answer.type !== 'written') throw new Error('the write is refused');
    const { sequence, offset, acceptedMs, proof } = answer;
    const lost = { sequence, acceptedMs, origin: proof, isRepeated: true };
    await restore();
    for (const [user, value, claim] of [
      ['eve', 'with the proof of another user', lost],
      ['cat', 'without a proof', { ...lost, origin: offset }],
      ['ann', 'first', lost],
      ['ann', 'copy', { ...lost, isRepeated: false }],
      ['ann', 'another write', { ...lost, sequence: sequence + 1 }],
    ] as const) {
      const page = await connect(user);
      await page.answer(page.write(TRIP, 'chat', value, claim));
    }
    const bob = await open('bob');
    await world.until(() => bob.messages().at(-1)?.value === 'another write');
    const named = bob.messages().filter((it) => sharedIdOf(it) === `${offset}@${acceptedMs}`);
    expect(named).toMatchObject([{ author: 'ann', value: 'first' }]);
    expect(logged()).toContain('it gets a new id');
  });
});

describe('a write that claims the former position of an event of another user', () => {
  async function startWithClaim() {
    const trip = await startWithQuestion();
    const [offset, timestampMs] = trip.id.split('@').map(Number) as [number, number];
    return {
      ...trip,
      async claim() {
        const eve = await WirePage.open(trip.world, 'eve', { writer: 'w' });
        const lost = { acceptedMs: timestampMs, origin: offset, isRepeated: true };
        await eve.answer(eve.write(TRIP, 'chat', 'of eve', lost));
      },
      erase: () => trip.world.result(trip.server().room(TRIP).erase(chat, { offset, timestampMs })),
      authors: async () => (await trip.events()).map((it) => it.author),
    };
  }

  it.each(['before', 'after'])('does not take its erasure if it comes %s it', async (order) => {
    const { ann, restore, claim, erase, authors } = await startWithClaim();
    await restore();
    if (order === 'before') await claim();
    await ann.comeBack();
    if (order === 'after') await claim();
    await erase();
    expect(await authors()).toEqual(['eve']);
  });

  it.each([true, false])(
    'does not let the event return after its erasure (offset taken: %s)',
    async (isOffsetTaken) => {
      const { ann, restore, claim, erase, authors } = await startWithClaim();
      await restore({ isOffsetTaken });
      await claim();
      // It would name the event of eve, and take the place of the position in the caller's notes.
      expect((await erase()).first).toBeUndefined();
      await ann.comeBack();
      expect(await authors()).not.toContain('ann');
      expect(ann.refusals).toEqual(['Superseded']);
    },
  );

  it('does not make its own erasure name that position', async () => {
    const { world, server, ann, restore, claim, events, authors } = await startWithClaim();
    await restore();
    await claim();
    const [ofEve] = await events();
    const { first } = await world.result(server().room(TRIP).erase(chat, ofEve!));
    expect(first).toMatchObject({ offset: ofEve!.offset, timestampMs: ofEve!.timestampMs });
    await restore();
    await world.result(server().room(TRIP).erase(chat, first!));
    await ann.comeBack();
    await world.result(server().room(TRIP).erase(chat, first!));
    expect(await authors()).toEqual(['ann']);
  });

  it('is not changed by server code that names no author', async () => {
    const { world, server, ann, restore, claim, events } = await startWithClaim();
    const { offset, timestampMs } = (await events())[0]!;
    const edit = () => server().room(TRIP).edit(chat, { offset, timestampMs }, 'edited');
    await restore();
    await claim();
    await expect(world.result(edit())).rejects.toMatchObject(UNCLEAR);
    const removal = server().room(TRIP).remove(chat, { offset, timestampMs });
    await expect(world.result(removal)).rejects.toMatchObject(UNCLEAR);
    await ann.comeBack();
    expect(await world.result(edit())).toBe(true);
    expect((await events()).map((it) => it.value)).toEqual(['of eve', 'edited']);
  });

  it.each([true, false])(
    'does not take a pending removal (offset taken: %s)',
    async (isOffsetTaken) => {
      const { ann, bob, world, restore, claim, authors } = await startWithClaim();
      const [question] = bob.messages();
      await restore({ isOffsetTaken });
      await world.result(bob.room.remove(chat, question!));
      await claim();
      await bob.comeBack();
      await ann.comeBack();
      expect([await authors(), bob.refusals]).toEqual([['eve', 'ann'], ['EventMissing']]);
    },
  );

  it.each([true, false])(
    'is neither edited nor removed by server code (offset taken: %s)',
    async (isOffsetTaken) => {
      const { world, server, restore, claim, events } = await startWithClaim();
      const [question] = await events();
      await restore({ isOffsetTaken });
      await claim();
      const room = server().room(TRIP);
      expect(await world.result(room.edit(chat, question!, 'edited'))).toBe(false);
      expect(await world.result(room.remove(chat, question!))).toBe(false);
      expect(await events()).toMatchObject([{ author: 'eve', value: 'of eve' }]);
    },
  );

  it('does not take its lost edit', async () => {
    const { ann, bob, accepted, restore, claim, events } = await startWithClaim();
    await accepted(bob.room.edit(chat, bob.messages()[0]!, 'Who flies?'));
    await restore();
    await claim();
    await bob.comeBack();
    await ann.comeBack();
    expect((await events()).map((it) => [it.author, it.value])).toEqual([
      ['eve', 'of eve'],
      ['ann', 'Who flies?'],
    ]);
  });
});

describe('an event from before servers have signed ids', () => {
  const position = { offset: 7, timestampMs: WALL_ORIGIN_MS - 1000 };

  async function startUnsigned() {
    const trip = await startTrip();
    const { world, server, events } = trip;
    return {
      ...trip,
      room: () => server().room(TRIP),
      values: async () => (await events()).map((it) => it.value),
      async resend(user: string) {
        const page = await WirePage.open(world, user, { writer: 'w' });
        const lost = { acceptedMs: position.timestampMs, origin: position.offset };
        return page.answer(page.write(TRIP, 'chat', `of ${user}`, { ...lost, isRepeated: true }));
      },
    };
  }

  it.each(['before', 'after'])(
    'is gone if it returns %s its erasure is repeated after a second restore',
    async (order) => {
      const { world, room, resend, restore, events, countInFiles } = await startUnsigned();
      await resend('ann');
      const { first } = await world.result(room().erase(chat, (await events())[0]!));
      await restore();
      if (order === 'before') await resend('ann');
      const result = await world.result(room().erase(chat, JSON.parse(JSON.stringify(first))));
      if (order === 'before') expect(result).toMatchObject({ isFound: true, isErased: true });
      else expect(await resend('ann')).toMatchObject({ errorName: 'Superseded' });
      expect([await events(), await countInFiles('of ann')]).toEqual([[], 0]);
    },
  );

  it.each(['before', 'after'])(
    'loses an edit that returns %s its erasure is repeated',
    async (order) => {
      const { world, room, open, accepted, resend, restore, leave, events, countInFiles } =
        await startUnsigned();
      await resend('ann');
      const bob = await open('bob');
      await world.until(() => bob.messages().length > 0);
      await accepted(bob.room.edit(chat, bob.messages()[0]!, 'PRIVATE'));
      leave();
      const { first } = await world.result(room().erase(chat, (await events())[0]!));
      await restore();
      if (order === 'before') await bob.comeBack();
      await world.result(room().erase(chat, first!));
      if (order === 'after') await bob.comeBack();
      await resend('ann');
      expect([await events(), await countInFiles('PRIVATE')]).toEqual([[], 0]);
    },
  );

  it('is changed by its former position, while nobody else claims that', async () => {
    const { world, room, resend, values } = await startUnsigned();
    await resend('ann');
    expect(await world.result(room().edit(chat, position, 'edited'))).toBe(true);
    expect(await values()).toEqual(['edited']);
  });

  it('does not return after a removal that has met a false claim', async () => {
    const { world, room, resend, values } = await startUnsigned();
    await resend('eve');
    expect(await world.result(room().remove(chat, position))).toBe(true);
    expect(await resend('ann')).toMatchObject({ errorName: 'Superseded' });
    expect(await values()).toEqual([]);
  });

  it('is not guessed if two events claim its position', async () => {
    const { world, room, resend, values, events } = await startUnsigned();
    await resend('eve');
    await resend('ann');
    for (const named of [position, { ...position, author: 'ann' }])
      for (const call of [
        (): Promise<unknown> => room().edit(chat, named, 'edited'),
        () => room().remove(chat, named),
        () => room().erase(chat, named),
      ])
        await expect(world.result(call())).rejects.toMatchObject({ errorName: 'EventUnclear' });
    expect(await values()).toEqual(['of eve', 'of ann']);
    expect(await world.result(room().remove(chat, (await events())[1]!))).toBe(true);
    expect(await values()).toEqual(['of eve']);
  });
});

it('a change of a removed event does not reach another that an import has put at the position in its id', async () => {
  const { world, server, open, events } = await startTrip();
  const { cluster } = startClient(world.environment, 'admin', world.newName('admin'));
  const writer = new ImportWriter(cluster);
  const part = { partition: 0, nextOffset: 0, records: [], hasRows: false };
  writer.locate(TRIP, 'chat', { ...part, originals: async () => [] });
  const timestampMs = WALL_ORIGIN_MS;
  const shared = { room: TRIP, topic: 'chat', key: null, author: null, version: 1, headers: [] };
  const imported = ['first', 'second'].map((text, at) => ({
    ...{ ...shared, timestampMs, value: utf8Encode(JSON.stringify(text)) },
    id: `${at + 1}@${timestampMs}`,
  }));
  await world.result(writer.write(imported));
  const bob = await open('bob');
  await world.until(() => bob.messages().length === 2);
  const [first, second] = bob.messages();
  expect(first!.id).toBe(`${second!.offset}@${second!.timestampMs}`);
  bob.page.setOffline(true);
  await world.result(bob.room.edit(chat, first!, 'edited'));
  await world.result(server().room(TRIP).remove(chat, first!));
  await bob.comeBack();
  expect([await events(), bob.refusals]).toMatchObject([[{ value: 'second' }], ['EventMissing']]);
});
