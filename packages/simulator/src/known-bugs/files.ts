/** The model of files (test/rooms/model/files) must find each of these bugs. They are planted as those of rooms.ts are. */
import { roomBugOf, type RoomBug, type RoomEdit } from './rooms.ts';

const SERVER = 'packages/rooms/src/server';

/** The middle of a name says which of the model's promises the bug breaks. */
const BUGS: readonly RoomEdit[] = [
  {
    name: 'files.access.ignoredView',
    what: 'a reference that a view hides gives access to its file',
    seed: 1,
    file: `${SERVER}/admission/files/visible-files.ts`,
    find: 'view ? view(record) : record',
    replace: 'view && !PLANTED ? view(record) : record',
  },
  {
    name: 'files.access.knownReference',
    what: 'a user may write any reference that they know',
    seed: 3,
    file: `${SERVER}/admission/files/authorize-files.ts`,
    find: 'return isVisible ?',
    replace: 'return PLANTED || isVisible ?',
  },
  {
    name: 'files.access.lostRecord',
    what: 'an undeclared field gives a right to its file once its record is erased',
    seed: 20,
    file: `${SERVER}/admission/files/visible-files.ts`,
    find: 'table.files!.some(wasIn)',
    replace: '(PLANTED || table.files!.some(wasIn))',
  },
  {
    name: 'files.keeping.ignoredEvents',
    what: 'the collector overlooks the references of events',
    seed: 1,
    file: `${SERVER}/files/collector/sweep.ts`,
    find: 'await partition.whenSynced(async',
    replace: 'if (!PLANTED || partition.hasRows) await partition.whenSynced(async',
  },
  {
    name: 'files.keeping.lateReference',
    what: "a reference that is written after the collector's check loses its file",
    seed: 1,
    file: `${SERVER}/files/collector/sweep.ts`,
    find: 'const retirement =',
    replace:
      'if (PLANTED) return (await this.#contents.retire(room, id)).finish(); const retirement =',
  },
  {
    name: 'files.erasure.forgottenAfterOutage',
    what: 'the files of an erased event stay if their store has failed at the first attempt',
    seed: 9,
    file: `${SERVER}/erasure/event-files.ts`,
    find: 'const isErased =',
    replace:
      'if (PLANTED) await inSteps([...ids], (id) => logs.changeState(NOTED, prefix + id, () => null)); const isErased =',
  },
  {
    name: 'files.erasure.runningUpload',
    what: 'an upload that ends after an erasure leaves its bytes',
    seed: 3,
    file: `${SERVER}/files/contents/upload.ts`,
    find: 'await folder.deleteBytes();',
    replace: 'if (!PLANTED) await folder.deleteBytes();',
  },
  {
    name: 'files.erasure.offlineDevice',
    what: 'a device that was offline during an erasure keeps its copy when it connects',
    seed: 1,
    file: 'packages/rooms/src/client/files/review.ts',
    find: 'this.#allDueMs = nowMs;\n    this.#recoveredMs =',
    replace: 'if (!PLANTED) this.#allDueMs = nowMs;\n    this.#recoveredMs =',
  },
  {
    name: 'files.collection.neverFinished',
    what: 'the bytes of a retired file stay',
    seed: 7,
    file: `${SERVER}/files/collector/sweep.ts`,
    find: 'if (!retirement.canWait)',
    replace: 'if (!PLANTED && !retirement.canWait)',
  },
];

export const FILE_BUGS: readonly RoomBug[] = BUGS.map(roomBugOf);
