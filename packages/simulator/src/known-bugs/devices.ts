/** The model of a device (test/rooms/model/device) must find each of these bugs in its rows. They are planted as those of rooms.ts are. */
import { roomBugOf, type RoomBug, type RoomEdit } from './rooms.ts';

const CLIENT = 'packages/rooms/src/client';

const BUGS: readonly RoomEdit[] = [
  {
    name: 'devices.neverComplete',
    what: 'a live answer stays incomplete if its stored copy has lacked a row',
    seed: 239,
    file: `${CLIENT}/front/queries/answer.ts`,
    find: '!this.#isLive && rank === this.rank &&',
    replace: '(PLANTED || (!this.#isLive && rank === this.rank)) &&',
  },
  {
    name: 'devices.deletedRoom',
    what: 'stored answers bring back the rows of a deleted room',
    seed: 465,
    file: `${CLIENT}/session/cache.ts`,
    find: 'if (share.set !== set ||',
    replace: 'if (PLANTED || share.set !== set ||',
  },
  {
    name: 'devices.listShrinks',
    what: 'a list that has grown offline shrinks during the reconnect',
    seed: 107,
    file: `${CLIENT}/front/queries/query-store.ts`,
    find: 'if (shown === undefined ||',
    replace: 'if (PLANTED || shown === undefined ||',
  },
];

export const DEVICE_BUGS: readonly RoomBug[] = BUGS.map(roomBugOf);
