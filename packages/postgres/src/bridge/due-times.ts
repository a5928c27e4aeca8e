/**
 * Knows since when a reconciliation has been due. The changes that it brings have no note that could tell their age. So the
 * first bridge of a log that sees a request stores the database's time for it, in the `progress` of the cursor of rechecks.
 */

/** For each topic. A further request counts as being as old as the last of these. */
const REQUESTS_MAX = 100;

type Requested = readonly [goal: number, sinceMs: number];

/** The goals that each topic has not reached, the oldest first. */
export type DueTimes = readonly (readonly [topic: string, requests: readonly Requested[]])[];

interface Goal {
  readonly topic: string;
  readonly generation: number;
  readonly goal: number;
}

function requestsOf(
  stored: readonly Requested[],
  { generation, goal }: Goal,
  nowMs: number,
): readonly Requested[] {
  if (generation >= goal) return [];
  const open = stored.filter(([reached]) => reached > generation);
  const last = open.at(-1);
  if (last === undefined || (last[0] < goal && open.length < REQUESTS_MAX))
    return [...open, [goal, nowMs]];
  return [...open.slice(0, -1), [goal, last[1]]];
}

/** Drops the requests that are fulfilled, and adds the new ones. It keeps the topics that only other servers of the log have. */
export function dueTimesOf(stored: DueTimes, cursors: readonly Goal[], nowMs: number): DueTimes {
  const byTopic = new Map(stored);
  for (const it of cursors)
    byTopic.set(it.topic, requestsOf(byTopic.get(it.topic) ?? [], it, nowMs));
  return [...byTopic].filter(([, requests]) => requests.length > 0);
}

/** The age of the oldest request for one of the `cursors` that is not fulfilled, or 0. */
export function lagSecondsOf(stored: DueTimes, cursors: readonly Goal[], nowMs: number): number {
  const byTopic = new Map(dueTimesOf(stored, cursors, nowMs));
  const times = cursors.map(({ topic }) => byTopic.get(topic)?.[0]?.[1] ?? nowMs);
  return (nowMs - Math.min(nowMs, ...times)) / 1000;
}
