import { RoomRead, type ReadParts } from './room-read.ts';

/** Sends a page the events in front of those that it has. */
export class OlderEvents extends RoomRead {
  constructor(parts: ReadParts, before: number, count: number) {
    super(parts);
    const { id, membership, partition } = parts;
    this.begin(async (attempt) => {
      const offsets = await attempt.lookUp(async () => {
        await partition.reach(before - 1);
        return partition.ask((store) =>
          store.events.offsets(membership.room, { after: -1, before }, count + 1, 'newest'),
        );
      });
      const hasOlder = offsets.length > count;
      await attempt.sendAll(hasOlder ? offsets.slice(1) : offsets);
      await attempt.whenAllowed(() => membership.page.output.send({ type: 'done', id, hasOlder }));
      this.end();
    });
  }
}
