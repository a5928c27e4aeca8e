import { describe, expect, it, vi } from 'vitest';
import { fakeServices, outcomeOf } from '../fake-services.testing.ts';
import { Rights } from './rights.ts';

const ANN = { user: { id: 'ann' } };

function start() {
  const create = vi.fn<(user: unknown, stream: unknown) => boolean>(() => true);
  const rules = { read: (): unknown => true, params: { id: '1' }, streams: { create } as unknown };
  const services = fakeServices({ rulesOf: () => rules });
  const identify = vi.fn<() => unknown>(() => ANN);
  const rights = new Rights(services as never, { topic: 'notes', room: 'a', identify } as never);
  return { ...services, rights, rules, create, identify };
}

describe('the rights of a request', () => {
  it.each([1000, Infinity])('are known until the next recheck or for %d ms', async (leftMs) => {
    const { rights, rules, identify, clock, app } = start();
    const onUser = vi.fn<(id: string) => void>();
    identify.mockReturnValue({ ...ANN, expiresAtMs: clock.wallTimeMs() + leftMs });
    expect(rights.areKnown).toBe(false);
    expect(await rights.check(onUser)).toBe(rules);
    expect(onUser.mock.calls).toEqual([['ann']]);
    clock.advance(Math.min(leftMs, app.limits.recheckIntervalMs) - 1);
    expect(rights.areKnown).toBe(true);
    clock.advance(1);
    expect(rights.areKnown).toBe(false);
  });

  it.each([
    [{}, true],
    [{ user: 'ann' }, true],
    [{ room: 'a' }, true],
    [{ user: 'ann', room: 'a' }, true],
    [{ user: 'bob' }, false],
    [{ room: 'b' }, false],
  ])('are in doubt after the recheck %j: %s', async (selection, isInDoubt) => {
    const { rights } = start();
    await rights.check();
    expect([rights.recheck(selection), rights.areKnown]).toEqual([isInDoubt, !isInDoubt]);
  });

  it('stay in doubt if anybody is rechecked before the user is known', async () => {
    const { rights } = start();
    const checked = rights.check();
    expect(rights.recheck({ user: 'bob' })).toBe(true);
    await checked;
    expect(rights.areKnown).toBe(false);
  });

  it('end without a user, with the token, and if the user is another one', async () => {
    const { rights, identify, clock } = start();
    await rights.check();
    const expired = { ...ANN, expiresAtMs: clock.wallTimeMs() };
    for (const identity of [undefined, expired, { user: { id: 'bob' } }]) {
      identify.mockReturnValue(identity);
      await expect(rights.check()).rejects.toMatchObject({ problem: 'Unauthenticated' });
    }
    expect(rights.user()).toBe(ANN.user);
  });

  it('need the read rule, and a room that has streams', async () => {
    const { rights, rules } = start();
    rules.streams = undefined;
    await expect(rights.check()).rejects.toThrow('needs `streams`');
    rules.read = () => false;
    await expect(rights.check()).rejects.toThrow('you may not read');
    expect(rights.areKnown).toBe(false);
  });

  it('cover an action only if its rule exists and allows it', async () => {
    const { rights, rules, create } = start();
    await rights.check();
    await rights.to('create', 'b', { ttlSeconds: 5 } as never);
    const stream = { ttlSeconds: 5, room: 'b', params: { id: '1' }, topic: 'notes' };
    expect(create.mock.calls).toEqual([[ANN.user, stream]]);
    create.mockReturnValue(false);
    await expect(rights.to('create', 'b')).rejects.toThrow('you may not create');
    await expect(rights.to('delete', 'b')).rejects.toThrow('you may not delete');
    rules.streams = undefined;
    await expect(rights.to('create', 'b')).rejects.toThrow('you may not create');
  });
});

describe('authenticate', () => {
  it('makes the server unavailable if it is slow, and its own errors stay as they are', async () => {
    const { rights, identify, warned, app, wait } = start();
    identify.mockRejectedValueOnce(new Error('the database is down'));
    await expect(rights.check()).rejects.toThrow('the database is down');
    identify.mockReturnValue(new Promise(() => {}));
    const checked = outcomeOf(rights.check());
    await wait(app.limits.ruleTimeoutMs);
    expect(checked.result).toMatchObject({ problem: 'Unavailable' });
    expect(warned).toMatchObject([{ error: expect.any(Error) }]);
  });

  it('is not asked while 2048 requests wait for it', async () => {
    const { rights, ruleCalls } = start();
    vi.spyOn(ruleCalls, 'waitingFor').mockReturnValueOnce(2047).mockReturnValueOnce(2048);
    await rights.check();
    await expect(rights.check()).rejects.toMatchObject({ problem: 'Unavailable' });
  });

  it('takes the turns of the user once that is known, as the rules do', async () => {
    const { rights, ruleCalls } = start();
    const call = vi.spyOn(ruleCalls, 'call');
    await rights.check();
    await rights.check();
    await rights.to('create', 'a');
    const callers = call.mock.calls.map(([{ who }]) => (who === rights ? 'the request' : who));
    expect(callers).toEqual(['the request', 'ann', 'ann', 'ann', 'ann']);
  });
});
