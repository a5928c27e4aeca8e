/** The topic and the queries of the scenario `stored-queries`, for its server and its page. */
import type * as Rooms from '../../../packages/rooms/src/entry.ts';

export const ROWS = 100_000;
export const QUERIES = 1_000;
export const SHOWN_ROWS = 50;
/** So many of the queries use another index than the shown one. */
const OWNER_QUERIES = 10;
const LISTS = QUERIES - OWNER_QUERIES;
const OWNERS = 997;

export const issuesOf = (topic: typeof Rooms.topic) =>
  topic('issues', {
    keep: 'latest',
    partitions: 1,
    indexes: { byList: ['list', 'id'], byOwner: ['owner', 'id'] },
  });

/** The first issues are list 0, and the others are dealt out to the further lists. An issue has about 300 bytes as JSON. */
export const issueOf = (id: number) => ({
  id,
  list: id < SHOWN_ROWS ? 0 : 1 + (id % (LISTS - 1)),
  owner: id % OWNERS,
  title: `The title of issue ${id}. `.repeat(10),
});

const ofList = (list: number, limit: number) => ({ index: 'byList', where: { list }, limit });
const ofOwner = (owner: number) => ({ index: 'byOwner', where: { owner }, limit: SHOWN_ROWS });

export const SHOWN = ofList(0, SHOWN_ROWS);
export const OTHER_LISTS = Array.from({ length: LISTS - 1 }, (_, at) => ofList(at + 1, 200));
export const OWNER_LISTS = Array.from({ length: OWNER_QUERIES }, (_, at) => ofOwner(at));
export const NOT_STORED = ofOwner(500);

export const isShown = (ids: readonly number[]): boolean =>
  ids.length === SHOWN_ROWS && ids.every((id, at) => id === at);
export const isFound = (ids: readonly number[]): boolean =>
  ids.length === SHOWN_ROWS && ids.every((id, at) => id === 500 + at * OWNERS);
