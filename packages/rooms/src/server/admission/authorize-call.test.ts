import { withVersion } from '@odradek/client/versions';
import { expect, it, vi } from 'vitest';
import { storedBytesOf } from '../log/sizes.ts';
import { ServerOutdated } from '../log/writes/write.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import { authorizeCall } from './authorize-call.ts';

interface Call {
  hasEnded(): boolean;
  admit(rows: object[], result: string | undefined, read: object): Promise<unknown> | undefined;
}

function start(quotas?: object) {
  const topic = { name: 'cards' };
  const rules = { mutations: new Set(['move']) as Set<string> | undefined };
  const app = { topics: new Map([topic, { name: 'notes' }].map((it) => [it.name, it])) };
  const warn = vi.fn<(message: string, fields: object) => void>();
  const work: number[] = [];
  const sender = {
    ...{ writer: 'w', sequence: 3, room: 'a', author: 'ann', hasEnded: false },
    services: { app: { ...app, rulesOf: () => rules }, warnings: { warn }, quotas },
    allowance: { take: (_: string, amount: number) => work.push(amount) },
    user: async () => ({ id: 'ann' }),
    onReserved() {},
  };
  const runner = {
    mutation: { topic, args: {} as { version?: number } },
    read: undefined as object | undefined,
    decide: vi.fn<(call: Call) => Promise<unknown>>(async () => 'decided'),
  };
  const write = { topic: 'cards', headers: [], call: { name: 'move', version: 1 }, acceptedMs: 9 };
  const call = (fields: object = {}, isKnown = true) =>
    authorizeCall(
      sender as never,
      { ...write, ...fields } as never,
      isKnown ? (runner as never) : undefined,
    );
  async function admit(...given: Parameters<Call['admit']>): Promise<unknown> {
    runner.decide.mockImplementation(async (it) => it.admit(...given));
    return call();
  }
  return { sender, runner, rules, warn, work, call, admit };
}

it('gives the mutation its caller, and tells it when the page has gone', async () => {
  const { sender, runner, call } = start();
  expect(await call()).toBe('decided');
  const [given] = runner.decide.mock.calls[0]!;
  const caller = { writer: 'w', sequence: 3, room: 'a', author: 'ann', user: { id: 'ann' } };
  expect([given, given.hasEnded()]).toMatchObject([{ ...caller, acceptedMs: 9 }, false]);
  sender.hasEnded = true;
  expect(given.hasEnded()).toBe(true);
});

it('lets a call wait for a server that has its mutation and its versions', async () => {
  const { runner, warn, call } = start();
  await expect(call({}, false)).rejects.toThrow(ServerOutdated);
  expect(warn.mock.calls).toMatchObject([[expect.any(String), { mutation: 'move' }]]);
  await expect(call({ headers: withVersion([], 2) })).rejects.toThrow(ServerOutdated);
  const ofVersion2 = { call: { name: 'move', version: 2 } };
  await expect(call(ofVersion2)).rejects.toThrow(ServerOutdated);
  runner.mutation.args.version = 2;
  expect([await call(ofVersion2), await call()]).toEqual(['decided', 'decided']);
});

it('refuses a call in another topic, or in a room that does not list it', async () => {
  const { rules, runner, call } = start();
  expect(await call({ topic: 'notes' })).toMatchObject({ errorName: 'NotAllowed' });
  for (const mutations of [new Set(['other']), undefined]) {
    rules.mutations = mutations;
    expect(await call()).toMatchObject({ errorName: 'NotAllowed' });
  }
  expect(runner.decide).not.toHaveBeenCalled();
});

it('charges for further rows and for the bytes that it writes', async () => {
  const { work, admit } = start();
  const rows = [new Uint8Array(BYTES_PER_RECORD), null, null].map((value) => ({ value }));
  expect(await admit(rows, 'x'.repeat(BYTES_PER_RECORD / 2), {})).toBeUndefined();
  await admit([], undefined, {});
  expect(work).toEqual([3.5, 0, 0, 0]);
});

it('charges for what it has read, also if it fails', async () => {
  const { runner, work, call } = start();
  runner.read = { reads: 48, bytes: 2 * BYTES_PER_RECORD };
  runner.decide.mockRejectedValue(new Error('it has failed'));
  await expect(call()).rejects.toThrow('it has failed');
  expect(work).toEqual([5]);
});

it('reserves its rows and its result, less the readable rows that it replaces', async () => {
  const refusal = { reason: 'the room is full' };
  const reserve = vi.fn<(request: object) => Promise<object>>(async () => refusal);
  const { admit } = start({ reserve });
  const content = { key: 'k', value: new Uint8Array(100), headers: withVersion([], 2) };
  const old = { key: 'l', value: new Uint8Array(10), headers: [], author: 'bob' };
  const rows = [
    { ...content, version: 2 },
    { key: 'l', value: null, version: 1 },
  ];
  const get = async (key: string): Promise<object> =>
    key === 'l' ? old : Promise.reject(new Error('it is of a newer version'));
  expect(await admit(rows, 'true', { get })).toBe(refusal);
  const userBytes = storedBytesOf(content) + 4;
  expect(reserve.mock.calls).toMatchObject([
    [{ room: 'a', userId: 'ann', userBytes, roomBytes: userBytes - storedBytesOf(old) }],
  ]);
});
