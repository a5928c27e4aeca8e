/** Tests the promise of a mirror with random histories: when it says that it is up to date, it has the server's rows. */
import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { COMPACTED, MirrorWorld, type Backup } from '../testing/mirror-world.ts';

const STEPS = 60;

it.each(seeds(3))(
  'has the rows of the server after history %i',
  { timeout: 60_000 },
  async (seed) => {
    const random = seededRandom(seed);
    const below = (count: number): number => random.uint32() % count;
    const world = await MirrorWorld.start();
    await world.createTopic('list', { ...COMPACTED, 'delete.retention.ms': '200' });
    let backup: Backup = await world.backUp();
    let written = 0;
    const row = (): string => `k${below(6)}${below(3) === 0 ? '' : `=${written++}`}`;
    const batch = (): string => Array.from({ length: 1 + below(3) }, row).join(' ');
    const write = (): Promise<void> =>
      world.write('list', ...Array.from({ length: 1 + below(4) }, batch));
    const compact = async (): Promise<void> => {
      await write();
      await world.compact('list');
      await world.pass(below(400));
    };
    const compare = async (): Promise<void> => {
      // A status is as old as the last response, so the mirror must have asked since the last change.
      world.goOffline();
      await world.pass(100);
      world.goOnline();
      await world.untilCurrent('list');
      expect(await world.rows('list')).toEqual(await world.rows('list', world.server));
    };
    const steps: readonly (() => unknown)[] = [
      write,
      compact,
      compact,
      compare,
      () => world.goOffline(),
      () => world.goOffline(),
      () => world.goOnline(),
      () => world.pass(below(1_500)),
      async () => (backup = await world.backUp()),
      () => world.restore(backup, [write, compact, async () => {}][below(3)]!),
      async () => {
        await world.restartDevice();
        world.deviceSkewMs = (below(3) - 1) * 86_400_000;
        world.follow();
      },
    ];
    world.follow();
    for (let step = 0; step < STEPS; step++) await steps[below(steps.length)]!();
    await compare();
  },
);
