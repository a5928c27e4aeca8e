import { ManualClock } from '@odradek/ports/testing';
import type { ToFront } from '@odradek/rooms/client';
import { expect, it } from 'vitest';
import { LoginTurn } from './login-turn.ts';

const token = async (): Promise<string> => 'token';
const REJECTED = { status: { unauthenticated: 'expired' } };

it.each([
  ['is rejected', REJECTED, token, [1, 32, 153, 454]],
  ['has no token', { status: {}, lacksToken: true }, token, [1, 32, 153, 454]],
  ['is offline', { status: { connection: 'offline' } }, token, []],
  ['is rejected, and it has no token itself', REJECTED, () => Promise.reject(new Error('no')), []],
])(
  'the seconds at which a tab takes over if the leader %s',
  async (_, status, credentials, expected) => {
    const clock = new ManualClock();
    const turn = new LoginTurn(clock);
    const seconds: number[] = [];
    turn.hear({ type: 'status', ...status } as ToFront);
    for (let second = 0; second < 600; second++, clock.advance(1_000)) {
      if (turn.check(credentials)) {
        seconds.push(second);
        turn.led();
      }
      await Promise.resolve();
    }
    expect(seconds).toEqual(expected);
  },
);
