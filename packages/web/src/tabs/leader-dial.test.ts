/** Tests how a tab connects to a leader that is slow. The test plays the leader on the control channel. */
import { afterEach, expect, it } from 'vitest';
import { createBrowserClientHost } from '../client-host.ts';
import { pause } from '../timing.ts';
import { HEARTBEAT_MS, tabNames } from './control.ts';
import { LeaderDial } from './leader-dial.ts';

const ADDRESS = { host: 'odradek.worker', port: 9092 };
let close: () => void;
afterEach(() => close());

function start() {
  const name = `slow-${crypto.randomUUID()}`;
  const channel = new BroadcastChannel(tabNames(name).control);
  const beat = (epoch = 1) => channel.postMessage({ type: 'leading', epoch });
  const heartbeats = setInterval(beat, HEARTBEAT_MS);
  const asked = new Promise<() => void>((resolve) =>
    channel.addEventListener('message', ({ data: { type, connection } }) => {
      if (type === 'whoLeads') beat();
      if (type === 'connect') resolve(() => channel.postMessage({ type: 'accepted', connection }));
    }),
  );
  const tab = new LeaderDial({ name, clock: createBrowserClientHost().clock });
  close = () => {
    clearInterval(heartbeats);
    tab.close();
    channel.close();
  };
  return { tab, asked, beat };
}

it('waits for a leader that sends heartbeats and accepts late', async () => {
  const { tab, asked } = start();
  const accepted = asked.then((accept) => pause(3 * HEARTBEAT_MS).then(accept));
  const [connection] = await Promise.all([tab.dial(ADDRESS), accepted]);
  expect(connection.remoteAddress).toBe('leader 1');
});

it('stops waiting when another tab leads', async () => {
  const { tab, asked, beat } = start();
  void asked.then(() => beat(2));
  await expect(tab.dial(ADDRESS)).rejects.toThrow('another tab leads now');
});

it('stops waiting for an election when it is closed', async () => {
  const tab = new LeaderDial({ name: crypto.randomUUID(), clock: createBrowserClientHost().clock });
  const dialing = tab.dial(ADDRESS);
  tab.close();
  await expect(dialing).rejects.toThrow('aborted');
});

it('stops waiting when the caller aborts', async () => {
  const { tab, asked } = start();
  const caller = new AbortController();
  void asked.then(() => caller.abort());
  await expect(tab.dial(ADDRESS, caller.signal)).rejects.toThrow('aborted');
});
