/** Reads the text in which a server passes a page's request to the owner of a room. */
import { entranceOf, identifyPacked } from '@odradek/http';
import { expect, it } from 'vitest';
import { teamApp } from '../rooms/hosting/team-site.ts';

it.each([
  ['2050c415', '["http://app.test/bus",[["cookie","user=ann"]]]', undefined],
  ['e04437cf', '["http://app.test/bus",[["cookie","user=ann"]],"GUESTS"]', 'GUESTS'],
])('the request of %s has its user and its entrance', async (_, packed, entrance) => {
  const identification = { app: teamApp(), verify: undefined, onInvalidToken() {} };
  expect(await identifyPacked(packed, undefined, identification)).toMatchObject({
    user: { id: 'ann' },
  });
  expect(entranceOf(packed)).toBe(entrance);
});
