/**
 * Tests locks-history.ts, which checks the histories of clients that contend for one lock. A history lists the events
 * of one client, such as acquiring and releasing the lock. The check must find each way in which locking can go wrong,
 * for example two clients that hold the lock at the same time.
 */
import { expect, it } from 'vitest';
import { violationsOf, type History, type LockEvent } from './locks-history.ts';

const hold = (fromMs: number, toMs: number, token: number, ...during: LockEvent[]): LockEvent[] => [
  { kind: 'acquired', atMs: fromMs },
  { kind: 'token', atMs: fromMs, czxid: String(token) },
  ...during,
  { kind: 'released', atMs: toMs },
];
const session = (id: string, atMs: number): LockEvent => ({ kind: 'session', atMs, id });
const client = (...holds: LockEvent[][]): History => [
  session('0x1', 0),
  ...holds.flat(),
  session('0x1', 100),
];

it('accepts clients that take turns', () => {
  expect(violationsOf([client(hold(1, 2, 1), hold(5, 6, 3)), client(hold(3, 4, 2))])).toEqual([]);
});

it('finds every hold that begins during another one', () => {
  expect(violationsOf([client(hold(1, 9, 1)), client(hold(2, 3, 2), hold(4, 5, 3))])).toEqual([
    'clients 0 and 1 both hold the lock at 2 ms',
    'clients 0 and 1 both hold the lock at 4 ms',
  ]);
});

it('counts a client without a connection as the holder', () => {
  const cutOff = client(hold(1, 9, 1, { kind: 'suspended', atMs: 2 }));
  expect(violationsOf([cutOff, client(hold(3, 4, 2))])).toEqual([
    'clients 0 and 1 both hold the lock at 3 ms',
  ]);
});

it('reports a lost session, which ends the hold', () => {
  const expired = client(hold(1, 9, 1, { kind: 'lost', atMs: 2 }));
  expect(violationsOf([expired, client(hold(3, 4, 2))])).toEqual([
    'client 0 lost its session at 2 ms',
  ]);
});

it('finds a token that does not grow', () => {
  expect(violationsOf([client(hold(1, 2, 7)), client(hold(3, 4, 7))])).toEqual([
    'client 1 has token 7 after token 7 at 3 ms',
  ]);
});

it('finds a holder whose node is gone', () => {
  expect(violationsOf([client(hold(1, 3, 1, { kind: 'vanished', atMs: 2 }))])).toEqual([
    'client 0 held the lock without a node at 2 ms',
  ]);
});

it('finds a changed session, and a client that did not finish', () => {
  expect(violationsOf([[session('0x1', 0), session('0x2', 1)], [session('0x3', 0)]])).toEqual([
    'client 0 began with session 0x1 and ended with 0x2',
    'client 1 did not finish',
  ]);
});
