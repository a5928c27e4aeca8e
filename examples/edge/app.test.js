import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestBroker } from 'odradek/testing';
import { host } from 'odradek/xstate';
import { appOf, keyOf } from './src/app.js';
import { polls } from './src/shared.js';

test('a poll takes only valid events, and one vote of each user', async (t) => {
  const broker = await startTestBroker({ app: appOf(keyOf('x'.repeat(32)), 'acme') });
  const bus = await broker.connect();
  t.after(() => bus.close().then(() => broker.stop()));
  await host(bus, [polls]);
  const [ada, bob] = await Promise.all(['ada', 'bob'].map((id) => broker.connectAs({ id })));
  for (const user of [ada, bob]) user.onRefused((write) => write.discard());

  const [hers, his] = [polls.get(ada, 'lobby'), polls.get(bob, 'lobby')];
  const ask = { type: 'ask', question: 'Lunch?', seconds: 3600 };
  await assert.rejects(hers.ask({ ...ask, seconds: 0 }), { errorName: 'NotAllowed' });
  await hers.ask(ask);
  await assert.rejects(his.ask({ type: 'vote', isYes: 'maybe' }), { errorName: 'NotAllowed' });
  await his.ask({ type: 'vote', isYes: true });
  assert.deepEqual((await his.ask({ type: 'vote', isYes: false })).context.votes, { bob: false });
});
