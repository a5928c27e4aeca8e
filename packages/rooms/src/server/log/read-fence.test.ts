import { expect, it } from 'vitest';
import type { Participant } from './control-channel.ts';
import { READ_LEASE_MS, ReadFence } from './read-fence.ts';

it.each([
  ['takes the word of a leader after an erasure that has asked this server', 0, []],
  ['doubts the leader once after an erasure that may not have', READ_LEASE_MS + 1, ['doubt']],
])('%s', async (_, silentMs, doubts) => {
  const calls: string[] = [];
  let participant: Participant<object>;
  const channel = {
    serverId: 'own',
    confirmed: { sentMs: -silentMs },
    add: (added: Participant<object>) => (participant = added),
  };
  const partition = {
    ask: async () => {},
    doubtLeader: () => calls.push('doubt'),
    sync: async () => calls.push('sync'),
  };
  const servers = { enterAgain() {}, whenEntered: async () => {} };
  const fence = new ReadFence(
    channel as never,
    { monotonicMs: () => 0 } as never,
    servers as never,
  );
  const notice = { server: 'other', number: 1, hasErased: true };
  const readAfterNotice = (): Promise<void> => {
    participant.receive!(notice);
    channel.confirmed.sentMs = 0;
    return fence.pass(partition as never, () => false);
  };
  await readAfterNotice();
  await readAfterNotice();
  expect(calls).toEqual([...doubts, 'sync', 'sync']);
});
