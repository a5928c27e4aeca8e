/** The model of releases (test/rooms/model/releases) must find each of these bugs in views and indexes. They are planted as those of rooms.ts are. */
import { roomBugOf, type RoomBug, type RoomEdit } from './rooms.ts';

const ROOMS = 'packages/rooms/src';

const BUGS: readonly RoomEdit[] = [
  {
    name: 'releases.retiredField',
    what: 'a stored field that the schema lacks reaches users under a view',
    seed: 1,
    file: `${ROOMS}/server/admission/known-row.ts`,
    find: 'if (paths.length === 0)',
    replace: 'if (PLANTED || paths.length === 0)',
  },
  {
    name: 'releases.renamedField',
    what: '`except` does not follow a rename',
    seed: 18,
    file: `${ROOMS}/server/admission/hidden-names.ts`,
    find: 'trail.successors.length === 0',
    replace: 'PLANTED || trail.successors.length === 0',
  },
  {
    name: 'releases.hiddenDefault',
    what: 'a hidden field is shown with its default',
    seed: 2,
    file: `${ROOMS}/server/admission/views.ts`,
    find: "if (names !== '') headers",
    replace: "if (!PLANTED && names !== '') headers",
  },
  {
    name: 'releases.partsByCount',
    what: 'users who lack equally many fields share one part of a row',
    seed: 9,
    file: `${ROOMS}/server/admission/views.ts`,
    find: 'choice.kind + JSON.stringify(choice.names)',
    replace:
      'PLANTED ? choice.kind + choice.names.length : choice.kind + JSON.stringify(choice.names)',
  },
  {
    name: 'releases.getIgnoresUser',
    what: '`get` ignores its `user`',
    seed: 1,
    file: `${ROOMS}/server/server-code/server-room.ts`,
    find: 'const row = user',
    replace: 'const row = user && !PLANTED',
  },
  {
    name: 'releases.roleStays',
    what: 'a recheck of a user in a room does not ask `authenticate`',
    seed: 5,
    file: `${ROOMS}/server/connections/page-connection.ts`,
    find: 'if (user !== undefined) this.login',
    replace: 'if (user !== undefined && !(PLANTED && room)) this.login',
  },
  {
    name: 'releases.largeRecheckDropped',
    what: 'rechecks are dropped if their message is too large',
    seed: 4,
    file: `${ROOMS}/server/rechecks/rechecks.ts`,
    find: 'takeBack: ({ rechecks = [] }) =>',
    replace: 'takeBack: ({ rechecks = [] }) => PLANTED ||',
  },
  {
    name: 'releases.indexOfStoredValues',
    what: 'an index ignores defaults and conversions',
    seed: 1,
    file: `${ROOMS}/queries/row-keys.ts`,
    find: "isConverted)) return 'output';",
    replace: "isConverted)) return PLANTED ? 'stored' : 'output';",
  },
  {
    name: 'releases.hiddenLaterField',
    what: 'a row whose later indexed field is hidden is not found',
    seed: 1,
    file: `${ROOMS}/server/log/index-cursor.ts`,
    find: 'hasHiddenPlaces: viewer !== undefined',
    replace: 'hasHiddenPlaces: !PLANTED && viewer !== undefined',
  },
  {
    name: 'releases.notToldOutdated',
    what: 'a page whose index has gone is not told',
    seed: 1,
    file: `${ROOMS}/client/front/queries/selection-store.ts`,
    find: 'this.room.outdated(error.reason, this.#indexName);',
    replace: 'PLANTED || this.room.outdated(error.reason, this.#indexName);',
  },
  {
    name: 'releases.answerOfGoneIndex',
    what: 'an answer whose index has gone keeps what the new release hides',
    seed: 1,
    file: `${ROOMS}/server/connections/page-reads.ts`,
    find: "if ('after' in message &&",
    replace: "if (!PLANTED && 'after' in message &&",
  },
  {
    name: 'releases.childrenStay',
    what: 'children stay when their parent is hidden',
    seed: 2,
    file: `${ROOMS}/server/readers/queries/child-queries.ts`,
    find: 'if (ancestors.length === 0) return;',
    replace: 'if (PLANTED || ancestors.length === 0) return;',
  },
];

export const RELEASE_BUGS: readonly RoomBug[] = BUGS.map(roomBugOf);
