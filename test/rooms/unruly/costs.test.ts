/** Compares what an account is charged with what the server's heap grows by. */
import { expect, it } from 'vitest';
import { COSTS } from '../../../packages/rooms/src/server/users/accounts.ts';
import { HandMadePage, bodyOf } from '../hosting/hand-made-page.ts';
import { startSmallServer } from './small-server.ts';

/** Each user stays within the bursts of the rates. */
const USERS = 8;
const COUNT = 400;
const STATE = JSON.stringify('€'.padEnd(1000, 'x'));

type Send = (page: HandMadePage, room: string, at: number) => unknown;

const join: Send = (page, room) => page.send({ type: 'join', room });
const request =
  (fields: object): Send =>
  (page, room) =>
    page.request({ room, topic: 'messages', ...fields });
const query = request({ type: 'follow', topic: 'tasks?["",[],0,50,[""]]', changes: true });
const QUERY_BYTES = COSTS.request + COSTS.query + COSTS.range;
const watch: Send = (page, room) => page.send({ type: 'watch', room, isOn: true });
const show: Send = (page, room) => page.send({ type: 'presence', room, state: STATE });
const write: Send = (page, room, sequence) =>
  page.send({ type: 'write', sequence, room, topic: 'tasks' }, bodyOf({ key: 'a', value: 1 }));

/** The server goes on scanning for queries after their step, which would disturb the next one. So they come last. */
const STEPS: Record<string, Record<string, readonly [Send, number]>> = {
  open: {
    room: [join, COSTS.room],
    follow: [request({ type: 'follow' }), COSTS.request],
    watch: [watch, COSTS.watch],
    presence: [show, COSTS.presence + 2 * STATE.length],
    query: [query, QUERY_BYTES],
  },
  unanswered: {
    room: [join, COSTS.room + COSTS.question],
    follow: [request({ type: 'follow', last: 10 }), COSTS.request],
    count: [request({ type: 'count' }), COSTS.request + COSTS.count],
    query: [query, QUERY_BYTES],
  },
  stuck: { write: [write, COSTS.write] },
};

it.for(Object.keys(STEPS))('charges at least what the heap grows by in %s rooms', async (kind) => {
  // What the timeouts of waiting rules allocate would count for whichever step is measured just then.
  const server = await startSmallServer({ ruleTimeoutMs: 600_000 });
  const pages: HandMadePage[] = [];
  using _ = { [Symbol.dispose]: () => pages.forEach((page) => page[Symbol.dispose]()) };
  while (pages.length < USERS)
    pages.push(await HandMadePage.signIn(server.url, `user${pages.length}`));
  for (const [name, [send, cost]] of Object.entries(STEPS[kind]!)) {
    const before = await server.memory();
    for (const page of pages) {
      for (let at = 0; at < COUNT; at++)
        send(page, `${kind}/${page.writer}${at}`.padEnd(255, 'x'), at);
      page.send({ type: 'ping' });
      await page.next(['pong']);
    }
    const bytes = ((await server.memory()).heapUsed - before.heapUsed) / USERS / COUNT;
    process.stdout.write(`${name} in ${kind}: ${Math.round(bytes)} of ${cost} bytes\n`);
    expect.soft(bytes, name).toBeLessThanOrEqual(cost);
  }
});

it('charges at least what the heap grows by for a join whose rule has timed out', async () => {
  const server = await startSmallServer({ ruleTimeoutMs: 2000 });
  const pages: HandMadePage[] = [];
  using _ = { [Symbol.dispose]: () => pages.forEach((page) => page[Symbol.dispose]()) };
  while (pages.length < USERS)
    pages.push(await HandMadePage.signIn(server.url, `user${pages.length}`));
  const before = await server.memory();
  for (const page of pages)
    for (let at = 0; at < COUNT; at++)
      join(page, `unanswered/${page.writer}${at}`.padEnd(255, 'x'), at);
  for (const page of pages)
    await page.until(() => page.received.filter(({ type }) => type === 'delayed').length >= COUNT);
  const bytes = ((await server.memory()).heapUsed - before.heapUsed) / USERS / COUNT;
  expect(bytes).toBeLessThanOrEqual(COSTS.room + COSTS.question);
});
