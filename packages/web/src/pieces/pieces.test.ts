import { expect, it } from 'vitest';
import { PieceDownloads, type Slice } from './piece-downloads.ts';
import { PieceModules } from './piece-modules.ts';

it('asks for a module and its imports at once, and again only for what has failed', async () => {
  const asked: number[] = [];
  let isOnline = false;
  const modules: PieceModules = new PieceModules(async (piece) => {
    asked.push(piece);
    await Promise.resolve();
    if (piece === 1) modules.define(1, (require) => ({ shared: require(2) }));
    else if (isOnline) modules.define(2, () => ({}));
    else throw new Error('offline');
  });
  await expect(Promise.all([modules.load(1, 2), modules.load(2)])).rejects.toThrow('offline');
  expect(asked).toEqual([1, 2]);
  isOnline = true;
  const [one, two] = await Promise.all([modules.load(1, 2), modules.load(2)]);
  expect((one as { shared: unknown }).shared).toBe(two);
  expect(asked).toEqual([1, 2, 2]);
});

it('refuses a piece of another build, downloads it again, and keeps the right one', async () => {
  const served: Slice[] = [
    ['newer', 'wrong'],
    ['own', 'right'],
  ];
  const downloads = new PieceDownloads({
    build: 'own',
    pieces: [
      [async () => ({ default: ['own', 'all '] }), async () => ({ default: served.shift()! })],
    ],
    firstLines: [2],
    name: 'broker.js',
  });
  expect(await downloads.answer(0)).toEqual({ error: expect.stringContaining('reload the page') });
  expect(await downloads.answer(0)).toEqual({
    text: expect.stringMatching(/^\n\nall right\n.+\n.+=broker\.js\.map$/),
  });
  expect(await downloads.all()).toEqual(['all right']);
});
