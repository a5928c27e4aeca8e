import { describe, expect, it, vi } from 'vitest';
import { refuse } from '../../app/refusal.ts';
import { fakeServices, settle } from '../fake-services.testing.ts';
import { COSTS } from '../users/accounts.ts';
import { Changes } from '../waiting.ts';
import { Membership } from './membership.ts';

const DENIAL = 'you may not read this room';

function start() {
  const read = vi.fn<() => unknown>(() => true);
  const services = {
    ...fakeServices({ rulesOf: () => ({ read, params: {} }) }),
    refusals: { note() {} },
  };
  const sent: { type: string }[] = [];
  const page = {
    services,
    account: { id: 'ann', heldBytes: 0 },
    changes: new Changes(services.clock),
    output: {
      isBlocked: false,
      send: (message: { type: string }) => sent.push(message),
      expectMore: vi.fn<() => void>(),
    },
    user: (): unknown => ({ id: 'ann' }),
  };
  const onDecided = vi.fn<() => void>();
  const membership = new Membership(page as never, 'a', { onDecided });
  const request = { end: vi.fn<() => void>(), doubtView: vi.fn<() => void>() };
  /** Makes the next call of the rule wait until the returned function gives its answer. */
  function holdAnswer(): (verdict: unknown) => Promise<void> {
    let answer!: (verdict: unknown) => void;
    read.mockReturnValueOnce(new Promise((resolve) => (answer = resolve)));
    return (verdict) => {
      answer(verdict);
      return settle();
    };
  }
  async function recheck(verdict: unknown): Promise<void> {
    read.mockReturnValue(verdict);
    membership.check();
    await settle();
  }
  const types = (): string[] => sent.map(({ type }) => type);
  const parts = { membership, page, read, request, onDecided, holdAnswer, recheck, sent, types };
  return { ...services, ...parts };
}

describe('a join', () => {
  it('is granted at once, and a later check holds everything back until it is decided', async () => {
    const { membership, page, sent, onDecided } = start();
    membership.check(true);
    expect([membership.maySend, sent]).toEqual([true, [{ type: 'joined', room: 'a' }]]);
    membership.check();
    expect([membership.maySend, membership.save()]).toEqual([false, undefined]);
    expect(membership.describe().access).toBe('checking');
    await settle();
    expect([membership.maySend, sent.length, onDecided.mock.calls.length]).toEqual([true, 1, 2]);
    expect(page.output.expectMore).not.toHaveBeenCalled();
    page.output.isBlocked = true;
    expect(membership.maySend).toBe(false);
  });

  it('is denied later, which ends the requests behind it', async () => {
    const { membership, page, read, request, sent } = start();
    read.mockReturnValue(false);
    membership.check(true);
    membership.requests.set(1, request as never);
    expect([membership.acceptsRequests, page.output.expectMore.mock.calls.length]).toEqual([
      true,
      1,
    ]);
    await settle();
    expect(sent).toEqual([{ type: 'denied', room: 'a', errorName: 'NotAllowed', reason: DENIAL }]);
    expect([membership.acceptsRequests, membership.wasGranted]).toEqual([false, false]);
    expect(membership.describe().access).toBe('denied');
    expect([request.end.mock.calls.length, page.output.expectMore.mock.calls.length]).toEqual([
      1, 2,
    ]);
  });

  it('is answered again if the page repeats it', async () => {
    const { membership, types } = start();
    membership.check(true);
    membership.tellAgain();
    await settle();
    expect(types()).toEqual(['joined', 'joined']);
  });
});

describe('the rule', () => {
  it('is told to the page only when its answer changes', async () => {
    const { membership, page, recheck, request, types } = start();
    membership.check(true);
    membership.requests.set(1, request as never);
    await recheck(true);
    expect(request.end).not.toHaveBeenCalled();
    for (const verdict of [false, false, true]) await recheck(verdict);
    expect([types(), membership.wasGranted]).toEqual([['joined', 'denied', 'joined'], true]);
    expect(page.output.expectMore).not.toHaveBeenCalled();
  });

  it('has one open question, which counts as memory, and whose outdated answer is dropped', async () => {
    const { membership, page, read, holdAnswer, types } = start();
    const answer = holdAnswer();
    read.mockReturnValue(false);
    membership.check(true);
    membership.check();
    expect([read.mock.calls.length, page.account.heldBytes]).toEqual([1, COSTS.question]);
    await answer(true);
    expect([types(), page.account.heldBytes]).toEqual([['denied'], 0]);
  });

  it('is asked again after a pause if it fails, or at once after a recheck', async () => {
    const { membership, read, sent, types, wait } = start();
    membership.check(true);
    read.mockImplementation(() => {
      throw new Error('the database is down');
    });
    membership.check();
    await wait(1);
    expect(read).toHaveBeenCalledTimes(2);
    await wait(200);
    expect(read).toHaveBeenCalledTimes(3);
    read.mockReturnValue(true);
    membership.check();
    await settle();
    expect(types()).toEqual(['joined', 'delayed', 'joined']);
    expect(sent[1]).toMatchObject({ room: 'a', reason: expect.stringContaining('has failed') });
  });

  it('that is slow is not asked twice, and its answer counts without a pause', async () => {
    const { membership, read, holdAnswer, recheck, types, app, wait } = start();
    await recheck(false);
    const answer = holdAnswer();
    membership.check();
    await wait(app.limits.ruleTimeoutMs);
    expect(membership.acceptsRequests).toBe(false);
    await answer(true);
    expect([types(), read.mock.calls.length]).toEqual([['denied', 'delayed', 'joined'], 2]);
  });

  it('that was slow has no say after a recheck', async () => {
    const { membership, holdAnswer, recheck, types, app, wait } = start();
    const answer = holdAnswer();
    membership.check();
    await recheck(false);
    await wait(app.limits.ruleTimeoutMs);
    await answer(true);
    expect(types()).toEqual(['denied']);
  });

  it('has no say after the page has left', async () => {
    const { membership, request, holdAnswer, types } = start();
    membership.check(true);
    membership.requests.set(1, request as never);
    const answer = holdAnswer();
    membership.check();
    membership.leave();
    await answer(false);
    expect([membership.state, membership.wasGranted, types()]).toEqual(['left', true, ['joined']]);
    expect(request.end).toHaveBeenCalledOnce();
  });

  it.each([false, true])(
    'is given up without a user; the page has closed: %s',
    async (isClosed) => {
      const { membership, page, warned, sent } = start();
      const error = new Error('no user');
      page.user = () => Promise.reject(error);
      if (isClosed) page.changes.close();
      membership.check();
      await settle();
      expect([warned, sent]).toMatchObject([isClosed ? [] : [{ error }], []]);
    },
  );

  it('is asked for a write only if its answer is not known', async () => {
    const { membership, page, read, recheck } = start();
    const ask = (): unknown => membership.whyUnreadable({ services: page.services } as never);
    await recheck(true);
    read.mockImplementation(() => refuse('you were banned'));
    expect(ask()).toBeUndefined();
    membership.check();
    await settle();
    read.mockReturnValue(false);
    expect(ask()).toBe('you were banned');
    membership.leave();
    expect(ask()).toBe(DENIAL);
  });
});

it.each([
  { saved: {}, isOld: false, state: 'granted', next: {} },
  { saved: {}, isOld: true, state: 'dormant', next: { isDormant: true } },
  { saved: { isDormant: true }, isOld: false, state: 'dormant', next: { isDormant: true } },
  { saved: { denial: 'no' }, isOld: false, state: 'denied', next: { denial: 'no' } },
  { saved: { denial: 'no' }, isOld: true, state: 'checking', next: undefined },
])('resumes $saved as $state if it is old: $isOld', async ({ saved, isOld, state, next }) => {
  const { membership, read, types } = start();
  membership.resume(saved as never, isOld);
  expect([membership.state, membership.save()]).toEqual([state, next]);
  expect(membership.maySend).toBe(state === 'granted');
  membership.rouse();
  await settle();
  expect(read).toHaveBeenCalledTimes(state === 'granted' || state === 'denied' ? 0 : 1);
  expect(types()).toEqual(state === 'checking' ? ['joined'] : []);
});

it('passes a doubt on to its requests, and describes at most 20 of them', () => {
  const { membership, request } = start();
  membership.resume({}, true);
  membership.requests.set(0, {} as never);
  for (let id = 1; id <= 21; id++)
    membership.requests.set(id, { ...request, describe: () => id } as never);
  membership.doubtViews();
  expect(request.doubtView).toHaveBeenCalledTimes(21);
  const subscriptions = Array.from({ length: 20 }, (_, at) => at + 1);
  expect(membership.describe()).toEqual({ room: 'a', access: 'granted', subscriptions });
});
