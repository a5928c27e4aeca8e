import { PassThrough } from 'node:stream';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@odradek/ports/testing';
import { STRANGERS_MAX, STRANGER_PATIENCE_MS } from '@odradek/transport/strangers';
import { expect, it } from 'vitest';
import { STRANGER_BYTES_MAX, Strangers, WAITING_MAX, WAIT_MS_MAX } from './strangers.ts';

function added(strangers: Strangers): Socket {
  const socket = new PassThrough() as unknown as Socket;
  strangers.add(socket);
  return socket;
}

it('lets new connections wait while others sign in, and then ends the oldest stranger', () => {
  const clock = new ManualClock();
  const strangers = new Strangers(clock);
  const sockets = Array.from({ length: STRANGERS_MAX }, () => added(strangers));
  expect(strangers.makeRoom()).toBe(false);
  strangers.remove(sockets[0]!);
  expect(strangers.makeRoom()).toBe(true);
  added(strangers);
  clock.advance(STRANGER_PATIENCE_MS);
  expect(strangers.makeRoom()).toBe(true);
  expect(sockets.flatMap(({ destroyed }, index) => (destroyed ? index : []))).toEqual([1]);
});

it('ends one stranger for each new connection, also before the sockets have closed', () => {
  const clock = new ManualClock();
  const strangers = new Strangers(clock);
  const sockets = Array.from({ length: 3 }, () => added(strangers));
  clock.advance(STRANGER_PATIENCE_MS);
  expect([strangers.makeRoom(0), strangers.makeRoom(-1)]).toEqual([true, true]);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, true, false]);
});

it('limits the bytes of a connection only until its user is known', () => {
  const strangers = new Strangers(new ManualClock());
  const [stranger, user] = [added(strangers), added(strangers)];
  strangers.remove(user);
  for (const socket of [stranger, user])
    socket.emit('data', new Uint8Array(STRANGER_BYTES_MAX + 1));
  expect([stranger.destroyed, user.destroyed]).toEqual([true, false]);
});

interface Request {
  readonly socket: Socket;
  outcome: 'waiting' | 'admitted' | 'refused';
}

/** Returns a server whose places are all taken. `arrive` does what the acceptor does. */
function crowded() {
  const clock = new ManualClock();
  const strangers = new Strangers(clock);
  const arrive = (count: number): Request[] =>
    Array.from({ length: count }, () => {
      const socket = new PassThrough() as unknown as Socket;
      const request: Request = { socket, outcome: 'waiting' };
      strangers.pace(socket, (refusal) => {
        request.outcome = refusal === undefined ? 'admitted' : 'refused';
        if (refusal === undefined) strangers.add(socket);
      });
      return request;
    });
  const pass = async (delayMs: number): Promise<void> => {
    await nextTurn();
    clock.advance(delayMs);
    await nextTurn();
  };
  return { strangers, arrive, pass, first: arrive(STRANGERS_MAX) };
}

const outcomesOf = (requests: readonly Request[]): string[] => requests.map((it) => it.outcome);

it('gives the places that become free to those that wait, in the order of their arrival', async () => {
  const { strangers, arrive, pass, first } = crowded();
  const next = arrive(2);
  await pass(1);
  strangers.remove(first[0]!.socket);
  next.push(...arrive(1));
  await pass(0);
  expect(outcomesOf(next)).toEqual(['admitted', 'waiting', 'waiting']);
  first[1]!.socket.destroy();
  await pass(0);
  expect(outcomesOf(next)).toEqual(['admitted', 'admitted', 'waiting']);
});

it('limits the length of the line, and the time in it', async () => {
  const { arrive, pass } = crowded();
  const waiting = arrive(WAITING_MAX);
  expect(outcomesOf(arrive(1))).toEqual(['refused']);
  await pass(WAIT_MS_MAX - 1);
  expect(new Set(outcomesOf(waiting))).toEqual(new Set(['waiting']));
  await pass(1);
  expect(new Set(outcomesOf(waiting))).toEqual(new Set(['refused']));
});

it('keeps nobody in the line who sends bytes or has gone', async () => {
  const { strangers, arrive, pass, first } = crowded();
  const next = arrive(3);
  next[0]!.socket.push('early');
  next[1]!.socket.destroy();
  await pass(0);
  strangers.remove(first[0]!.socket);
  await pass(0);
  expect(outcomesOf(next)).toEqual(['refused', 'refused', 'admitted']);
});

it('counts the patience with a silent stranger from its arrival, also if it has waited', async () => {
  const { strangers, arrive, pass, first } = crowded();
  const silent = arrive(STRANGERS_MAX);
  await pass(WAIT_MS_MAX - 1);
  for (const { socket } of first) strangers.remove(socket);
  await pass(STRANGER_PATIENCE_MS - WAIT_MS_MAX);
  const page = arrive(1);
  await pass(0);
  expect(outcomesOf(page)).toEqual(['waiting']);
  await pass(1);
  expect(outcomesOf(page)).toEqual(['admitted']);
  expect(silent.filter(({ socket }) => socket.destroyed)).toHaveLength(1);
});
