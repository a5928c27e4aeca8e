import { describe, expect, it, vi } from 'vitest';
import { refuse } from '../../app/refusal.ts';
import { fakeServices, outcomeOf, settle } from '../fake-services.testing.ts';
import { Changes } from '../waiting.ts';
import type { Identity } from './api.ts';
import { PageLogin, checkUser, type LoginHost } from './page-login.ts';

const ANN = { user: { id: 'ann' } };

function start(expectedId?: string, viewed: object = { team: ['cards'] }) {
  const services = fakeServices({ viewed });
  const sent: string[] = [];
  const ends: string[] = [];
  const changes = new Changes(services.clock);
  const identify = vi.fn<LoginHost['identify']>(() => ANN);
  const onUserChanged = vi.fn<() => void>();
  const host: LoginHost = {
    ...{ services: services as never, changes, identify, onUserChanged },
    output: { send: (message) => void sent.push((message as { type: string }).type) },
    end({ errorName }) {
      ends.push(errorName);
      changes.close();
    },
  };
  const login = new PageLogin(host, 'first', expectedId);
  /** Makes the next call of `authenticate` wait until the returned function gives its answer. */
  function holdAnswer(): (identity: Identity | undefined) => Promise<void> {
    let answer!: (identity: Identity | undefined) => void;
    identify.mockReturnValueOnce(new Promise((resolve) => (answer = resolve)));
    return (identity) => {
      answer(identity);
      return settle();
    };
  }
  const expiring = (leftMs: number) => ({
    ...ANN,
    expiresAtMs: services.clock.wallTimeMs() + leftMs,
  });
  const parts = { login, changes, identify, onUserChanged, sent, ends, holdAnswer, expiring };
  return { ...services, ...parts };
}

describe('a user', () => {
  it.each([{ id: 'a' }, { id: 'é'.repeat(127) + 'a', name: 'Ann' }, { id: '😀', refused: 'x' }])(
    'may be this one: %#',
    (user) => expect(() => checkUser(user)).not.toThrow(),
  );

  it.each([undefined, 7, '', 'é'.repeat(128), 'a\ud800'])('needs a usable id: %#', (id) =>
    expect(() => checkUser({ id } as never)).toThrow('1 to 255 bytes'),
  );

  it('is no refusal, and has a text as its name', () => {
    const refusal = refuse('no');
    expect(() => checkUser(refusal as never)).toThrow('cannot return refuse');
    expect(() => checkUser(Object.assign(Object.create(refusal), { id: 'a' }))).not.toThrow();
    expect(() => checkUser({ id: 'a', name: 7 } as never)).toThrow('`name`');
  });
});

describe('a sign-in', () => {
  it('counts at once, while a later check counts only after the present code', async () => {
    const { login, clock, identify } = start();
    login.check(undefined, true);
    expect([login.user(), login.expectedId, clock.pendingTimers]).toEqual([ANN.user, 'ann', 0]);
    login.check('second');
    expect([login.save(), login.user()]).toEqual([undefined, expect.any(Promise)]);
    await settle();
    expect(login.save()).toMatchObject({ token: 'second' });
    expect(identify.mock.calls).toEqual([['first'], ['second']]);
  });

  it('ends the connection without a user, with an expired token and for another user', async () => {
    const ends = [];
    for (const answer of [() => undefined, () => ({}), 'expired', () => ({ user: { id: 'b' } })]) {
      const it = start('ann');
      it.identify.mockImplementation(
        answer === 'expired' ? () => it.expiring(0) : (answer as never),
      );
      await expect(it.login.user()).rejects.toThrow('closed');
      ends.push(...it.ends);
    }
    expect(ends).toEqual(['Unauthenticated', 'Unauthenticated', 'Unauthenticated', 'OtherUser']);
  });

  it('gives no user any more once the connection has ended', async () => {
    const { login, changes } = start();
    login.check(undefined, true);
    changes.close();
    await expect(login.user()).rejects.toThrow('closed');
  });

  it('is tried four times, with pauses and warnings', async () => {
    const { login, identify, ends, warned, wait } = start();
    identify.mockReturnValue({ user: { id: '' } });
    login.check();
    await settle();
    expect(identify).toHaveBeenCalledOnce();
    for (let round = 0; round < 5; round++) await wait(2000);
    expect([identify.mock.calls.length, ends]).toEqual([4, ['Unavailable']]);
    expect(warned).toMatchObject(
      Array.from({ length: 4 }, () => ({ error: expect.any(TypeError) })),
    );
  });

  it('waits for a slow answer for four timeouts, without asking again', async () => {
    const { login, identify, holdAnswer, ends, app, wait } = start();
    holdAnswer();
    login.check();
    for (let round = 0; round < 4; round++) await wait(app.limits.ruleTimeoutMs);
    expect([identify.mock.calls.length, ends]).toEqual([1, ['Unavailable']]);
  });

  it('leaves no timer and no further call if the connection ends meanwhile', async () => {
    const { login, identify, holdAnswer, changes, clock, expiring } = start();
    const answer = holdAnswer();
    login.check();
    changes.close();
    await answer(expiring(100_000));
    expect([identify.mock.calls.length, clock.pendingTimers]).toEqual([1, 0]);
  });

  it('drops an answer that a recheck has overtaken, and asks one question at a time', async () => {
    const { login, identify, holdAnswer } = start('ann');
    const answer = holdAnswer();
    const user = login.user();
    login.checkIfUser('ann');
    expect(identify).toHaveBeenCalledOnce();
    await answer({ user: { id: 'ann', name: 'outdated' } });
    expect(await user).toBe(ANN.user);
  });

  const others = (count: number): string[] => Array.from({ length: count }, (_, at) => `u${at}`);

  it.each([
    { why: 'its user', ids: ['bob', 'ann', 'cy'], identity: ANN, calls: 2 },
    { why: '256 others', ids: others(256), identity: ANN, calls: 1 },
    { why: '257 others', ids: others(257), identity: ANN, calls: 2 },
    { why: 'anybody, if it is refused', ids: ['bob'], identity: undefined, calls: 2 },
    { why: 'another than the expected user', ids: ['bob'], expectedId: 'ann', calls: 1 },
  ])('takes $calls calls after a recheck of $why', async ({ ids, identity, calls, expectedId }) => {
    const { login, identify, holdAnswer, warned } = start(expectedId);
    const answer = holdAnswer();
    login.check();
    for (const id of ids) login.checkIfUser(id);
    await answer(identity);
    expect([identify.mock.calls.length, warned]).toEqual([calls, []]);
  });

  it('takes turns of its own until its user is known', () => {
    const { login, ruleCalls } = start('ann');
    const call = vi.spyOn(ruleCalls, 'call');
    for (let round = 0; round < 2; round++) login.check(undefined, true);
    expect(call.mock.calls.map(([{ who }]) => who === login || who)).toEqual([true, 'ann']);
  });

  it('that waits for its turn is dropped without a warning when the connection ends', async () => {
    const { login, identify, changes, ruleCalls, app, warned } = start();
    const invocation = { kind: 'authenticate', rule: app.authenticate } as const;
    const answers: ((value: unknown) => void)[] = [];
    for (let who = 0; who < app.limits.ruleCalls; who++)
      void ruleCalls.call(
        { who },
        invocation,
        () => new Promise((resolve) => answers.push(resolve)),
      );
    login.check();
    changes.close();
    login.close();
    for (const answer of answers) answer(undefined);
    await settle();
    expect([identify.mock.calls, warned]).toEqual([[], []]);
  });

  it('is not repeated for a recheck that came before it', () => {
    const { login, identify } = start();
    login.checkIfUser('ann');
    login.check(undefined, true);
    expect(identify).toHaveBeenCalledOnce();
  });
});

describe('a token', () => {
  it.each([
    [40_000, 20_000],
    [600_000, 60_000],
  ])(
    'for %i ms is asked for again %i ms before it ends the connection',
    async (leftMs, aheadMs) => {
      const { login, identify, expiring, sent, ends, wait } = start();
      identify.mockReturnValue(expiring(leftMs));
      login.check();
      await wait(leftMs - aheadMs - 1);
      expect(sent).toEqual([]);
      await wait(aheadMs);
      expect([sent, ends]).toEqual([['renew'], []]);
      await wait(1);
      expect(ends).toEqual(['Unauthenticated']);
    },
  );

  it('no longer ends the connection when a new one has come', async () => {
    const { login, identify, expiring, ends, wait } = start();
    const identity = expiring(2000);
    identify.mockReturnValueOnce(identity);
    login.check();
    await wait(1500);
    expect(login.save()).toMatchObject({ token: 'first', expiresAtMs: identity.expiresAtMs });
    login.check('second');
    await wait(10_000);
    expect(ends).toEqual([]);
  });

  it('of a resumed page holds if it has more than 20 seconds left', async () => {
    expect(start().login.resume({ token: 'first' } as never)).toBe(true);
    const { login, identify, expiring, sent, wait } = start('ann');
    const saved = { token: 'first', expiresAtMs: expiring(20_002).expiresAtMs, userHash: 'hash' };
    expect([login.resume(saved), login.save()]).toEqual([true, saved]);
    await wait(10_001);
    expect([sent, identify.mock.calls]).toEqual([['renew'], []]);
  });

  it.each([true, false])(
    'of a resumed page is otherwise asked for; it comes: %s',
    async (comes) => {
      const { login, identify, expiring, sent, ends, wait } = start('ann');
      expect(login.resume(expiring(20_000) as never)).toBe(false);
      expect(sent).toEqual([]);
      const user = outcomeOf(login.user());
      login.check();
      await wait(9999);
      expect([sent, identify.mock.calls, user.state]).toEqual([['renew'], [], 'pending']);
      if (comes) login.check('second');
      await wait(1);
      expect([user.state, ends]).toEqual(
        comes ? ['resolved', []] : ['rejected', ['Unauthenticated']],
      );
    },
  );

  it('of a resumed page is not asked for if the page has sent a new one', async () => {
    const { login, identify, expiring, sent } = start('ann');
    login.resume(expiring(0) as never);
    login.check('second');
    await settle();
    expect([sent, identify.mock.calls]).toEqual([[], [['second']]]);
  });
});

it.each([
  [{ team: ['cards'] }, [1, 1, 2, 3, 4]],
  [{}, [0, 0, 0, 0, 0]],
])('tells the views %j of a user who has changed, or cannot be compared', (viewed, expected) => {
  const { login, identify, onUserChanged } = start('ann', viewed);
  const opaque = { id: 'ann', can: () => true };
  const counts = [ANN.user, { id: 'ann' }, { id: 'ann', name: 'A' }, opaque, opaque].map((user) => {
    identify.mockReturnValue({ user });
    login.check(undefined, true);
    return onUserChanged.mock.calls.length;
  });
  expect(counts).toEqual(expected);
});
