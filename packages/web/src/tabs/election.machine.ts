/**
 * Elects the one tab that does some work for all tabs: it runs the broker, has the connection to the room server, sends
 * the outbox for topics, or hosts durable actors. Each kind of work has an election of its own, and each tab, or its
 * worker, has an instance of this machine for it.
 *
 * The leader is the tab that holds a Web Lock, and the others queue for that lock. A browser has no event for a tab
 * that hangs or is frozen, so the others ask, and one of them steals the lock from a leader that stays silent. Both may
 * then work for a moment, so the work has to fence itself.
 */
import type { Machine } from '@odradek/client/lifecycle';

const never = {
  'lock.granted': 'ignored',
  'lock.lost': 'ignored',
  'leader.heard': 'ignored',
  'leader.outranked': 'ignored',
  'leader.outdated': 'ignored',
  'time.elapsed': 'ignored',
  'work.ready': 'ignored',
  'work.ended': 'ignored',
  'resign.requested': 'ignored',
  'close.requested': 'ignored',
} as const;
const queued = {
  ...never,
  'lock.granted': 'starting',
  'lock.lost': 'resting',
  'close.requested': 'closed',
} as const;
const listening = { ...queued, 'leader.heard': 'waiting', 'leader.outdated': 'stealing' } as const;
const working = {
  ...never,
  'lock.lost': 'standingDown',
  'resign.requested': 'standingDown',
  'work.ended': 'resting',
  'close.requested': 'closing',
} as const;

export type ElectionEvent = keyof typeof never;
export type ElectionEffect =
  | 'rest'
  | 'queue'
  | 'ask'
  | 'takeTurn'
  | 'endTurn'
  | 'steal'
  | 'work'
  | 'stopWork'
  | 'leave';
export type Role =
  | ('resting' | 'waiting' | 'asking' | 'suspecting' | 'stealing')
  | ('starting' | 'leading' | 'standingDown' | 'closing' | 'closed');

export const electionMachine: Machine<Role, ElectionEvent, ElectionEffect> = {
  id: 'election',
  initial: 'resting',
  states: {
    /** The tab neither has the lock nor waits for it. If its work has failed, it pauses, so that another tab can try. */
    resting: {
      entry: 'rest',
      on: { ...never, 'time.elapsed': 'waiting', 'close.requested': 'closed' },
    },
    /** The tab is queued for the lock, and has heard from the leader lately. */
    waiting: {
      entry: 'queue',
      on: { ...listening, 'time.elapsed': 'asking', 'leader.outranked': 'suspecting' },
    },
    /** The tab has asked who leads, and waits two seconds for the answer. */
    asking: {
      entry: 'ask',
      on: { ...listening, 'time.elapsed': 'suspecting', 'leader.outranked': 'suspecting' },
    },
    /**
     * The leader is silent, or cannot mirror what the tabs want. Several tabs may notice this at once, so only the one
     * that gets a second lock goes on. It asks once more, because it may itself have been too busy to hear the answer.
     */
    suspecting: {
      entry: 'takeTurn',
      exit: 'endTurn',
      on: { ...listening, 'time.elapsed': 'stealing' },
    },
    /** The tab leaves the queue, and takes the lock by force. It does so at once if the leader runs an earlier release. */
    stealing: { entry: 'steal', on: queued },
    /** The tab has the lock, and prepares its work: it opens the storage, or starts the broker. */
    starting: { entry: 'work', on: { ...working, 'work.ready': 'leading' } },
    /** The tab has the lock, and works for all tabs. */
    leading: { on: working },
    /** The lock was stolen, or the work cannot go on. The tab waits for the end of its work. */
    standingDown: {
      entry: 'stopWork',
      on: { ...never, 'work.ended': 'resting', 'close.requested': 'closing' },
    },
    /** The tab waits for the end of its work, and keeps the lock until then, unless it is about to be frozen. */
    closing: { entry: 'stopWork', on: { ...never, 'work.ended': 'closed' } },
    /** The tab has left the election for good. */
    closed: { type: 'final', entry: 'leave' },
  },
};
