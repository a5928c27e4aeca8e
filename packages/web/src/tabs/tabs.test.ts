/**
 * Tests how the workers of several tabs elect a leader, which runs the broker for all tabs. If the leader stops or
 * hangs, another worker must soon take over, and all tabs must find the new leader.
 */
import { afterEach, describe, expect, it } from 'vitest';
import { createBrowserClock } from '../host.ts';
import { tabNames } from './control.ts';
import { LeaderDial } from './leader-dial.ts';

class Candidate {
  readonly id: string;
  readonly worker: Worker;
  state = '';
  /** The number of hosts that run in this worker, and the number that have run. */
  hosts = 0;
  hosted = 0;

  constructor(name: string, id: string, how: { startMs?: number; refuses?: boolean } = {}) {
    this.id = id;
    this.worker = new Worker(new URL('./testing/candidate.worker.ts', import.meta.url), {
      type: 'module',
    });
    this.worker.addEventListener('message', ({ data }) => {
      this.state = data.state ?? this.state;
      if (data.hosts > this.hosts) this.hosted += 1;
      this.hosts = data.hosts ?? this.hosts;
    });
    this.worker.postMessage({ type: 'run', name, id, ...how });
  }
}

let candidates: Candidate[] = [];
let dials: LeaderDial[] = [];
afterEach(() => {
  for (const { worker } of candidates) worker.terminate();
  for (const dial of dials) dial.close();
  candidates = [];
  dials = [];
});

const someName = (): string => `test ${crypto.randomUUID()}`;
const run = (name: string, ...ids: string[]): Candidate[] => {
  const added = ids.map((id) => new Candidate(name, id));
  candidates.push(...added);
  return added;
};
const runSlow = (name: string, startMs: number, ...ids: string[]): Candidate[] => {
  const added = ids.map((id) => new Candidate(name, id, { startMs }));
  candidates.push(...added);
  return added;
};
const dialer = (name: string): LeaderDial => {
  const dial = new LeaderDial({ name, clock: createBrowserClock() });
  dials.push(dial);
  return dial;
};

/** Waits until two workers are in the queue. A worker whose program is still loading cannot take over. */
async function areWaiting(name: string): Promise<void> {
  const { leaderLock } = tabNames(name);
  for (;;) {
    const { pending = [] } = await navigator.locks.query();
    if (pending.filter((lock) => lock.name === leaderLock).length >= 2) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

/** Returns the answer of the leading worker. Repeats the request until there is one. */
async function answerOfLeader(dial: LeaderDial): Promise<string> {
  for (;;) {
    try {
      return await new Promise<string>((resolve, reject) => {
        dial.dial({ host: 'bus', port: 0 }).then((connection) => {
          connection.start({
            onBytes: (chunk) => {
              resolve(new TextDecoder().decode(chunk));
              connection.close();
            },
            onDrain() {},
            onClose: (cause) => reject(cause ?? new Error('closed')),
          });
          connection.send([new TextEncoder().encode('hello')]);
        }, reject);
      });
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

describe('tabs', () => {
  it('elect one leader, and all of them find it', async () => {
    const name = someName();
    const workers = run(name, 'a', 'b', 'c');
    const answers = await Promise.all(
      [dialer(name), dialer(name), dialer(name)].map((dial) => answerOfLeader(dial)),
    );
    expect(new Set(answers).size).toBe(1);
    expect(workers.filter(({ state }) => state === 'leading').length).toBe(1);
  });

  it('continue when the leader ends, ten times', async () => {
    const name = someName();
    run(name, 'w0', 'w1', 'w2');
    const dial = dialer(name);
    let leader = await answerOfLeader(dial);
    const epochs = [dial.epoch!];
    for (let n = 3; n < 13; n++) {
      const ending = candidates.find(({ id }) => leader.startsWith(`${id}:`))!;
      run(name, `w${n}`);
      await areWaiting(name);
      ending.worker.terminate();
      let next = leader;
      while (next === leader) next = await answerOfLeader(dial);
      leader = next;
      epochs.push(dial.epoch!);
    }
    expect(epochs).toEqual(epochs.toSorted((a, b) => a - b));
    expect(new Set(epochs).size).toBe(11);
  });

  it('are informed when the leader refuses a connection', async () => {
    const name = someName();
    candidates.push(new Candidate(name, 'a', { refuses: true }));
    const connection = await dialer(name).dial({ host: 'bus', port: 0 });
    const cause = await new Promise((resolve) =>
      connection.start({ onBytes() {}, onDrain() {}, onClose: resolve }),
    );
    expect(String(cause)).toContain('has closed the connection');
  });

  it('wait for a leader whose broker starts slowly', async () => {
    const name = someName();
    const workers = runSlow(name, 6_000, 'a', 'b');
    const dial = dialer(name);
    await answerOfLeader(dial);
    expect(dial.epoch).toBe(1);
    expect(workers.map(({ hosted }) => hosted).toSorted()).toEqual([0, 1]);
  });

  it('stop a broker that was still starting when the lock was taken away', async () => {
    const name = someName();
    const [slow] = runSlow(name, 1_000, 'slow');
    while (slow!.state !== 'starting') await new Promise((resolve) => setTimeout(resolve, 5));
    const { leaderLock } = tabNames(name);
    let release!: () => void;
    const taken = new Promise<void>((resolve) => (release = resolve));
    void navigator.locks.request(leaderLock, { steal: true }, () => taken);
    while (slow!.hosted === 0) await new Promise((resolve) => setTimeout(resolve, 5));
    await expect.poll(() => slow!.hosts).toBe(0);
    release();
  });

  it('take over from a leader that hangs, which then does not lead again', async () => {
    const name = someName();
    run(name, 'a', 'b', 'c');
    const dial = dialer(name);
    const first = await answerOfLeader(dial);
    await areWaiting(name);
    const hung = candidates.find(({ id }) => first.startsWith(`${id}:`))!;
    hung.worker.postMessage({ type: 'hang', forMs: 9_000 });
    let next = first;
    while (next === first) next = await answerOfLeader(dial);
    const epoch = dial.epoch;
    // The worker continues, and learns that it no longer leads.
    while (hung.state === 'leading') await new Promise((resolve) => setTimeout(resolve, 5));
    expect(await answerOfLeader(dial)).toBe(next);
    expect(dial.epoch).toBe(epoch);
  });
});
