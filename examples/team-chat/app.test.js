import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestBroker } from 'odradek/testing';
import { appOf } from './app.js';
import { messages, tasks } from './src/topics.js';

/** @param {Promise<import('odradek/app').RoomWrite>} write */
const outcomeOf = async (write) => (await (await write).settled()).state;

test('a task and a private room belong to their owner', async (t) => {
  const broker = await startTestBroker({ app: appOf(() => undefined) });
  t.after(() => broker.stop());
  const [ada, bob] = await Promise.all(['ada', 'bob'].map((id) => broker.connectAs({ id })));
  for (const user of [ada, bob]) user.onRefused((write) => write.discard());

  const [hers, his] = [ada.room('team/general'), bob.room('team/general')];
  const value = { id: '1', text: 'deploy', owner: 'ada', isDone: false };
  assert.equal(await outcomeOf(hers.publish(tasks, { key: '1', value })), 'sent');
  assert.equal(await outcomeOf(his.update(tasks, '1', { isDone: true })), 'refused');
  assert.equal(await outcomeOf(his.update(tasks, '1', { owner: 'bob' })), 'refused');
  assert.equal(await outcomeOf(his.publish(tasks, { key: '1', value: null })), 'refused');
  assert.equal(await outcomeOf(hers.update(tasks, '1', { isDone: true })), 'sent');

  const hello = { value: { text: 'hello' } };
  assert.equal(await outcomeOf(ada.room('private/ada').publish(messages, hello)), 'sent');
  assert.equal(await outcomeOf(bob.room('private/ada').publish(messages, hello)), 'refused');
});
