import { expect, it, vi } from 'vitest';
import { UnfinishedErasures } from '../../packages/rooms/src/server/erasure/unfinished.ts';
import {
  ROOM,
  events,
  startAttachments,
} from '../../packages/simulator/src/testing/attachment-world.ts';

it.each(['room', 'author'])(
  'an erasure of the %s that is finished late takes only the older file',
  async (what) => {
    const { world, run, server, hasBytes } = await startAttachments();
    const room = server().room(ROOM);
    async function post() {
      const options = { name: 'scan', type: 'image/png', owner: 'ann' };
      const photo = await run(room.attach(new Uint8Array(100), options));
      await run(room.publish(events, { value: { photo }, author: 'ann' }));
      return photo;
    }
    const older = await post();
    const { during } = UnfinishedErasures.prototype;
    const cut = vi.spyOn(UnfinishedErasures.prototype, 'during').mockImplementation(function (
      this: UnfinishedErasures,
      erasure,
    ) {
      cut.mockRestore();
      return during.call(this, erasure, () => Promise.reject(new Error('cut off')));
    });
    await expect(
      run(what === 'room' ? room.delete() : server().eraseAuthor('ann')),
    ).rejects.toThrow('cut off');
    const newer = await post();
    await world.wait(65_000);
    expect([hasBytes(older), hasBytes(newer)]).toEqual([false, true]);
  },
);
