/**
 * Tests how a browser tab takes over the broker when the leading tab goes silent. The tab's worker steals the leader's
 * Web Lock and then starts the broker. If the worker is closed while it waits for the lock, it must neither start the
 * broker nor keep the lock.
 */
import { describe, expect, it } from 'vitest';
import { createActor, fromPromise, waitFor } from 'xstate';
import { leadershipMachine } from './leadership.machine.ts';

/** Returns a worker that has asked for the lock by force, and has no answer from the browser yet. */
async function stealingWorker() {
  const calls: string[] = [];
  const browser = { grant: (): void => {}, refuse: (_error: Error): void => {} };
  const actor = createActor(
    leadershipMachine.provide({
      actions: {
        queueForLock: () => void calls.push('queueForLock'),
        releaseLock: () => void calls.push('releaseLock'),
      },
      actors: {
        suspect: fromPromise(async (): Promise<boolean> => true),
        steal: fromPromise(
          () => new Promise<void>((grant, refuse) => Object.assign(browser, { grant, refuse })),
        ),
        startHost: fromPromise(async () => calls.push('startHost')),
        stopHost: fromPromise(async () => {}),
      },
    }),
  ).start();
  actor.send({ type: 'leader.silent' });
  await waitFor(actor, (state) => state.matches('stealing'));
  calls.length = 0;
  const stableState = async () =>
    (await waitFor(actor, ({ value }) => ['leading', 'waiting', 'closed'].includes(value))).value;
  return { actor, browser, calls, stableState };
}

describe('a worker that steals the lock', () => {
  it('starts its broker when it gets the lock', async () => {
    const { browser, calls, stableState } = await stealingWorker();
    browser.grant();
    expect(await stableState()).toBe('leading');
    expect(calls).toEqual(['startHost']);
  });

  it('releases the lock and starts no broker if it was closed meanwhile', async () => {
    const { actor, browser, calls, stableState } = await stealingWorker();
    actor.send({ type: 'close.requested' });
    browser.grant();
    expect(await stableState()).toBe('closed');
    expect(calls).toEqual(['releaseLock']);
  });

  it('does not queue again after a refusal if it was closed meanwhile', async () => {
    const { actor, browser, calls, stableState } = await stealingWorker();
    actor.send({ type: 'close.requested' });
    browser.refuse(new Error('no lock'));
    expect(await stableState()).toBe('closed');
    expect(calls).toEqual([]);
  });
});
