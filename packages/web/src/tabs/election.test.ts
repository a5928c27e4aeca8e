import { ManualClock } from '@odradek/ports/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Election } from './election.ts';
import type { ElectionOptions } from './election.ts';
import { holdLock, whenAborted } from './tab-channel.ts';

const eventually = <T>(read: () => T) => expect.poll(read, { interval: 1 });
const isHeld = async (lock: string): Promise<boolean> =>
  (await navigator.locks.query()).held!.some(({ name }) => name === lock);

function join(lock: string, changes: Partial<ElectionOptions> = {}) {
  const clock = new ManualClock();
  const terms: AbortSignal[] = [];
  const election = new Election({
    ...{ lock, clock, ask() {} },
    work: (signal, ready) => (terms.push(signal), ready(), whenAborted(signal)),
    ...changes,
  });
  onTestFinished(() => election.close());
  const role = (): string => election.status.getSnapshot().value;
  /** Lets the leader be silent, until this tab has asked for the last time. */
  async function suspect(): Promise<void> {
    clock.advance(1_500 + 2_000);
    expect(role()).toBe('suspecting');
    await eventually(() => clock.pendingTimers).toBe(1);
  }
  return { election, clock, terms, role, suspect };
}

async function lockOfHangingTab(): Promise<string> {
  const [lock, hanging] = [crypto.randomUUID(), new AbortController()];
  onTestFinished(() => hanging.abort());
  await holdLock(lock, hanging.signal);
  return lock;
}

it('lets the next tab lead only when the work of a tab that closes has ended', async () => {
  const [lock, ending] = [crypto.randomUUID(), new AbortController()];
  const first = join(lock, { work: (_, ready) => (ready(), whenAborted(ending.signal)) });
  await eventually(first.role).toBe('leading');
  const second = join(lock);
  const closed = first.election.close();
  expect(await isHeld(lock)).toBe(true);
  expect([first.role(), second.role()]).toEqual(['closing', 'waiting']);
  ending.abort();
  await closed;
  await eventually(second.role).toBe('leading');
});

it('leaves the lock to a tab that answers, however long it works', async () => {
  const lock = await lockOfHangingTab();
  const tab = join(lock);
  for (let round = 0; round < 10; round++) {
    if (round % 2 === 0) tab.clock.advance(1_500 + 1_999);
    else await tab.suspect();
    tab.election.heard();
    expect(tab.role()).toBe('waiting');
    await eventually(() => isHeld(`${lock}/steal`)).toBe(false);
  }
  expect(tab.terms).toEqual([]);
});

it('lets one of two tabs steal from a silent leader, which stops its work and queues again', async () => {
  const lock = crypto.randomUUID();
  const silent = join(lock);
  await eventually(silent.role).toBe('leading');
  const [thief, other] = [join(lock), join(lock)];
  await thief.suspect();
  await other.suspect();
  expect(other.role()).toBe('waiting');
  thief.clock.advance(1_000);
  await eventually(() => [silent.role(), thief.role()]).toEqual(['waiting', 'leading']);
  expect(silent.terms.map(({ aborted }) => aborted)).toEqual([true]);
  expect(other.terms).toEqual([]);
});

it('takes the lock at once from a leader of an earlier release', async () => {
  const tab = join(await lockOfHangingTab());
  tab.election.status.send('leader.outdated');
  await eventually(tab.role).toBe('leading');
});

it('neither works nor keeps the lock if it is closed while it steals', async () => {
  const lock = await lockOfHangingTab();
  const tab = join(lock);
  await tab.suspect();
  tab.clock.advance(1_000);
  expect(tab.role()).toBe('stealing');
  await tab.election.close();
  await eventually(() => isHeld(lock)).toBe(false);
  expect([tab.role(), tab.terms, tab.clock.pendingTimers]).toEqual(['closed', [], 0]);
});

it.each([
  ['asks again after a pause', false, 2],
  ['does not ask again if it was closed meanwhile', true, 1],
])('%s, when the browser refuses the lock', async (_, isClosed, requests) => {
  const tab = join(await lockOfHangingTab());
  await tab.suspect();
  const request = vi.spyOn(navigator.locks, 'request').mockRejectedValueOnce(new Error('no lock'));
  onTestFinished(() => request.mockRestore());
  tab.clock.advance(1_000);
  if (isClosed) await tab.election.close();
  await eventually(tab.role).toBe(isClosed ? 'closed' : 'resting');
  expect(request).toHaveBeenCalledTimes(1);
  tab.clock.advance(1_000);
  expect(request).toHaveBeenCalledTimes(requests);
});

it('gives up the lock after its work has failed, tells why, and tries again after growing pauses', async () => {
  const [lock, error] = [crypto.randomUUID(), new Error('no storage')];
  const tab = join(lock, { work: () => Promise.reject(error) });
  for (const pauseMs of [1_000, 2_000, 4_000]) {
    await eventually(tab.role).toBe('resting');
    await eventually(() => isHeld(lock)).toBe(false);
    expect(tab.election.status.getSnapshot().context.error).toBe(error);
    tab.clock.advance(pauseMs - 1);
    expect(tab.role()).toBe('resting');
    tab.clock.advance(1);
    expect(tab.role()).toBe('waiting');
  }
});
