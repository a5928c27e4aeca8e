import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestBroker } from 'odradek/testing';
import { appOf } from './app.js';

test('an item has its key as its id, and at most 200 characters', async (t) => {
  const broker = await startTestBroker({ app: appOf(() => undefined) });
  t.after(() => broker.stop());
  const guest = await broker.connectAs({ id: 'guest' });
  guest.onRefused((write) => write.discard());
  /** @param {object | null} value */
  async function outcomeOf(value) {
    const write = await guest.room('list').publish('items', { key: '1', value });
    return (await write.settled()).state;
  }

  assert.equal(await outcomeOf({ id: '1', text: 'x'.repeat(200) }), 'sent');
  assert.equal(await outcomeOf({ id: '1', text: 'x'.repeat(201) }), 'refused');
  assert.equal(await outcomeOf({ id: '2', text: 'milk' }), 'refused');
  assert.equal(await outcomeOf(null), 'sent');
});
