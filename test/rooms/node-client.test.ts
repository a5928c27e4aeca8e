/** Tests `connect` of Node against a mounted room server. */
import { expect, it, vi } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { messages, siteOf, tasks, teamApp } from './hosting/team-site.ts';

it('connects with a cookie, writes, reads, and says why it cannot', async () => {
  await using broker = await startBroker({ app: teamApp(), port: 0 });
  await using site = await siteOf(broker);
  const as = (user: string) =>
    connect({ brokers: `ws://${site.host}/bus`, headers: { cookie: `user=${user}` } });
  await using ann = await as('ann');
  await using bob = await as('bob');
  expect(ann.user).toEqual({ id: 'ann', name: 'ANN' });

  const chat = bob.room('team/ann+bob').timeline(messages);
  chat.subscribe(() => {});
  await ann.room('team/ann+bob').publish(messages, { value: 'hello' });
  await vi.waitFor(
    () => expect(chat.getSnapshot().messages).toMatchObject([{ author: 'ann', value: 'hello' }]),
    60_000,
  );
  const reasons: string[] = [];
  bob.onRefused(({ reason }) => reasons.push(reason));
  await bob.room('team/ann+bob').publish(tasks, { key: 'a', value: { owner: 'ann' } });
  await vi.waitFor(() => expect(reasons).toEqual(['not your task']), 60_000);

  await expect(as('')).rejects.toMatchObject({ name: 'AuthenticationFailed' });
  await expect(connect({ brokers: '/bus' })).rejects.toThrow('outside a page');
  await expect(connect({ rooms: `${site.url}/other` })).rejects.toMatchObject({
    name: 'NoBrokerReachable',
  });
});
