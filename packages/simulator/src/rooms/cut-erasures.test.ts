/** Tests that a deletion or an erasure that a kill cuts off is finished, and harms nothing that is written afterwards. */
import { topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const tasks = topic('tasks', { keep: 'latest', partitions: 1 });
const notes = topic('notes', { keep: 'forever', partitions: 1 });
const app = defineApp({
  topics: [tasks, notes],
  authenticate: () => ({ id: 'ann' }),
  rooms: { ':name': { read: () => true } },
});

async function start(servers: number) {
  const world = await startBoard(app, { servers });
  const node = world.servers[0]!;
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const room = () => world.servers.find(({ isReady }) => isReady)!.server!.room('a');
  const content = { value: { text: 'private' }, author: 'ann' };
  await run(Promise.all(numbers(5).map((n) => room().publish(tasks, { ...content, key: `${n}` }))));
  await run(room().publish(notes, content));
  const isInFiles = (text: string, folder = ''): boolean =>
    [...world.brokers[0]!.disk.memory.files].some(
      ([name, file]) =>
        name.startsWith(folder) && Buffer.from(file.read(0, file.sizeBytes)).includes(text),
    );
  /** Resolves at the first moment at which the call has left something in a log. */
  async function begin(call: Promise<unknown>): Promise<void> {
    call.catch(() => {});
    await world.until(() => isInFiles('unfinished'));
  }
  async function restart(): Promise<void> {
    node.kill();
    node.start();
    await world.until(() => node.isReady);
    await world.wait(5000);
  }
  const counts = async (): Promise<number[]> => [
    await run(room().count(tasks)),
    (await run(room().read(notes))).length,
  ];
  const logged = (): string =>
    world.trace
      .lastLines('s1')
      .map(({ text }) => text)
      .join('\n');
  return { world, node, run, room, isInFiles, begin, restart, counts, logged };
}

it('finishes a deletion at the next start, and only once', async () => {
  const { run, room, isInFiles, begin, restart, counts } = await start(1);
  await begin(room().delete());
  await restart();
  expect([await counts(), isInFiles('private')]).toEqual([[0, 0], false]);
  await run(room().publish(notes, { value: 'new' }));
  await restart();
  expect(await counts()).toEqual([0, 1]);
});

it('lets another server finish it if the first does not come back', async () => {
  const { world, node, room, begin, counts } = await start(2);
  await begin(room().delete());
  node.kill();
  expect(await counts()).toEqual([5, 1]);
  await world.wait(65_000);
  expect(await counts()).toEqual([0, 0]);
});

it('keeps what is written after another server has finished it, when the first thaws', async () => {
  const { world, node, run, room, begin, counts } = await start(2);
  const deleting = room().delete();
  await begin(deleting);
  world.scheduler.pause(node.process!);
  await world.wait(65_000);
  const other = world.servers[1]!.server!.room('a');
  await run(other.publish(tasks, { key: '0', value: {} }));
  await run(other.publish(notes, { value: 'new' }));
  world.scheduler.resume(node.process!);
  await run(deleting);
  expect(await counts()).toEqual([1, 1]);
});

it.each(['room', 'author'])(
  'erases all that is older than the call, and spares what the %s has got since',
  async (what) => {
    const { world, node, run, room, begin, isInFiles } = await start(2);
    await run(room().publish(notes, { value: 'private, and removed', author: 'ann' }));
    await run(room().remove(notes, (await run(room().read(notes)))[1]!));
    await begin(what === 'room' ? room().delete() : node.server!.eraseAuthor('ann'));
    node.kill();
    const fresh = (value: string) => ({ value, author: 'ann' });
    await run(room().publish(tasks, { key: '0', ...fresh('new version') }));
    await run(room().publish(tasks, { key: 'other', ...fresh('new row') }));
    await run(room().publish(notes, fresh('new event')));
    await world.wait(70_000);
    const left = [...(await run(room().read(tasks))), ...(await run(room().read(notes)))];
    const texts = ['new version', 'new row', 'new event'];
    expect(left.map(({ value }) => value)).toEqual(texts);
    expect([...texts, 'private'].filter((text) => isInFiles(text))).toEqual(texts);
    expect(JSON.stringify(world.trace.lastLines('s2'))).toContain('erasure is finished');
  },
);

it('finishes the erasure of an event', async () => {
  const { run, room, isInFiles, begin, restart, counts } = await start(1);
  const [event] = await run(room().read(notes));
  await begin(room().erase(notes, { offset: event!.offset }));
  await restart();
  expect([await counts(), isInFiles('private', 'notes')]).toEqual([[5, 0], false]);
});

it('finishes the erasure of an author, with its options', async () => {
  const { node, isInFiles, begin, restart, counts } = await start(1);
  await begin(node.server!.eraseAuthor('ann', { rows: { tasks: 'keep' } }));
  await restart();
  expect([await counts(), isInFiles('private', 'notes')]).toEqual([[5, 0], false]);
});

it('asks for another call if a function has decided about the rows', async () => {
  const { node, run, begin, restart, counts, logged } = await start(1);
  const erase = () => node.server!.eraseAuthor('ann', { rows: { tasks: () => 'erase' } });
  await begin(erase());
  await restart();
  expect(await counts()).toEqual([5, 1]);
  expect(logged()).toContain('call eraseAuthor again');
  await run(erase());
  const warnings = logged().split('call eraseAuthor again').length;
  await restart();
  expect(logged().split('call eraseAuthor again').length).toBeLessThanOrEqual(warnings);
});

it('erases the log although the store stays full, and the store once it has space', async () => {
  const { world, node, run, room, isInFiles, logged } = await start(1);
  node.store.failingWrites = Infinity;
  await expect(run(room().delete())).rejects.toThrow('the simulated disk is full');
  expect(isInFiles('private')).toBe(false);
  node.store.failingWrites = 0;
  await world.wait(65_000);
  expect(logged()).toContain('an interrupted erasure is finished');
});
