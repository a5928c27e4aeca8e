/** The model of restores (test/rooms/model/restores) must find each of these bugs. They are planted as those of rooms.ts are. */
import { roomBugOf, type RoomBug, type RoomEdit } from './rooms.ts';

const ROOMS = 'packages/rooms/src';

const BUGS: readonly RoomEdit[] = [
  {
    name: 'restores.proofIgnored',
    what: 'a lost write lands on older rows than those on which it was accepted',
    seed: 3,
    file: `${ROOMS}/server/admission/lost-basis.ts`,
    find: 'if (!first.isGuarded ||',
    replace: 'if (PLANTED || !first.isGuarded ||',
  },
  {
    name: 'restores.seenVersionIgnored',
    what: 'a pending write lands on an older version of a row than its tab was showing',
    seed: 12,
    file: `${ROOMS}/server/admission/seen-basis.ts`,
    find: 'if (offset < 0 ||',
    replace: 'if (PLANTED || offset < 0 ||',
  },
  {
    name: 'restores.loopNamesNothing',
    what: 'a tab that only follows rows does not say how far it had come',
    seed: 11,
    file: `${ROOMS}/client/front/follow.ts`,
    find: 'if (timestampMs >= STAMPED_MIN) {',
    replace: 'if (!PLANTED && timestampMs >= STAMPED_MIN) {',
  },
  {
    name: 'restores.backlogTrusted',
    what: 'the pending writes of a page of 0.3.0 are stored although it had seen lost records',
    seed: 11,
    file: `${ROOMS}/server/connections/backlog.ts`,
    find: 'if (isUndone) return true;',
    replace: 'if (!PLANTED && isUndone) return true;',
  },
  {
    name: 'restores.landmarkIgnored',
    what: 'a pending write lands on older rows after compaction has removed the records that tell of a restore',
    seed: 21,
    file: `${ROOMS}/server/log/undone-states.ts`,
    find: 'if (await partition.landmarks?.isLater(offset, boundMs)) return true;',
    // The notes of watches would stand in for the landmarks, so it skips both.
    replace:
      'if (PLANTED) return hasGap && (await restoredMsOf(partition)) > boundMs; if (await partition.landmarks?.isLater(offset, boundMs)) return true;',
  },
  {
    name: 'restores.gapTakenForWrite',
    what: 'a lost write is not resent after compaction has removed the record in its place',
    seed: 6,
    file: `${ROOMS}/server/log/landmarks.ts`,
    find: 'if (landmark === undefined || landmark[1] <= secondOf(acceptedMs)) return false;',
    replace:
      'if (PLANTED || landmark === undefined || landmark[1] <= secondOf(acceptedMs)) return false;',
  },
  {
    name: 'restores.premiseIgnored',
    what: 'a write lands on a public row because the pending write that hides it is cancelled',
    seed: 1,
    file: `${ROOMS}/server/admission/premises.ts`,
    find: 'if (named === undefined) return undefined;',
    replace: 'if (PLANTED || named === undefined) return undefined;',
  },
  {
    name: 'restores.hiddenDeletionDropped',
    what: 'a lost deletion is answered as done, because its row has come back hidden',
    seed: 5,
    file: `${ROOMS}/server/admission/deletions.ts`,
    find: 'if (row === undefined || !write.isRepeated',
    replace: 'if (PLANTED || row === undefined || !write.isRepeated',
  },
];

export const RESTORE_BUGS: readonly RoomBug[] = BUGS.map(roomBugOf);
