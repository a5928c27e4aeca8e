import { ManualClock } from '@odradek/ports/testing';
import { LINK_VERSION, type ToFront } from '@odradek/rooms/client';
import { expect, it } from 'vitest';
import { VersionTurn } from './version-turn.ts';

const ONLINE = { status: { connection: 'online' } };
const OFFLINE = { status: { connection: 'offline' } };
const REJECTED = { status: { connection: 'offline', unauthenticated: 'expired' } };
const NO_TOKEN = { ...OFFLINE, lacksToken: true };

const tried = async (): Promise<string> => 'tried';
const fresh = async (): Promise<string> => 'fresh';
const none = (): Promise<string> => Promise.reject(new Error('no'));

it.each([
  ['could log in', ONLINE, ONLINE, none, 0],
  ['had no token, and has none', NO_TOKEN, ONLINE, none, undefined],
  ['had no token, but the older one is offline', NO_TOKEN, OFFLINE, none, 0],
  ['was rejected, and has the same token', REJECTED, ONLINE, tried, undefined],
  ['was rejected, and has another token', REJECTED, ONLINE, fresh, 1],
  ['was rejected, and may have another cookie', REJECTED, ONLINE, undefined, 15],
])(
  'the second at which a tab takes over from an older session if its own %s',
  async (_, own, older, credentials, expected) => {
    const clock = new ManualClock();
    const turn = new VersionTurn(clock);
    await turn.noting(tried)!();
    turn.hear({ type: 'status', version: LINK_VERSION, ...own } as ToFront);
    expect(turn.check(credentials)).toBe(false);
    let takenAt: number | undefined;
    for (let second = 0; second < 900 && takenAt === undefined; second++) {
      turn.hear({ type: 'status', ...older } as ToFront);
      if (turn.check(credentials)) takenAt = second;
      clock.advance(1_000);
      await Promise.resolve();
    }
    expect(takenAt).toBe(expected);
  },
);

it('leaves the lead to a session of a later release', () => {
  const turn = new VersionTurn(new ManualClock());
  turn.hear({ type: 'status', version: LINK_VERSION + 1, ...ONLINE } as ToFront);
  expect(turn.check(fresh)).toBe(false);
});
