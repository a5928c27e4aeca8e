/**
 * Tests the demo, a shared task board, against a broker that runs in Node. Two browsers edit the same board, and one of
 * them is offline for a while. A Kafka client then writes invalid records to the board's topic, which must not break
 * the board.
 */
import { connect } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { controlServers } from '../support/through-gateway.ts';
import { until } from '../support/until.ts';
import { addCard, boardOf, moveCard, screenshot, startDemo } from './demo-site.ts';
import type { DemoSite } from './demo-site.ts';

const MOVED = 'Go offline';
const MARKUP = '<img src=x onerror="document.title=1"><script>document.title=2</script>';
const author = '00000000-dead-4bad-8bad-000000000000';

let site: DemoSite;
beforeAll(async () => {
  site = await startDemo();
});
afterAll(() => site?.[Symbol.asyncDispose]());

it('changes that were made offline reach the server once and in order, and invalid data does not break a board', async () => {
  await using brokers = controlServers();
  const broker = await brokers.start();
  const query = `?server=${broker.webSocket.host}:${broker.webSocket.port}`;
  await using ada = await site.visitor();
  await using bob = await site.visitor();
  const [first, second] = [await ada.open(query), await ada.open(query)];
  const other = await bob.open(query);
  await until(async () => (await boardOf(other)).flat().length === 5);

  await first.click('#offline');
  for (let move = 0; move < 10; move += 1)
    await moveCard(first, MOVED, move % 2 === 0 ? 'ArrowRight' : 'ArrowLeft');
  await addCard(first, 'done', 'written offline');
  await addCard(other, 'done', 'written on the server');
  // The other tab of the same browser shows the card. The first tab still shows it after a reload.
  await until(async () => (await boardOf(second))[2]!.includes('written offline'));
  await first.reload();
  await until(async () => (await boardOf(first))[2]!.includes('written offline'));
  await first.getByText('12 in the outbox').waitFor();
  await screenshot(first, 'server-offline');
  expect((await boardOf(other))[2]).not.toContain('written offline');

  await brokers.kill(broker);
  await second.click('#offline');
  await brokers.restart(broker);
  const pages = [first, second, other];
  await until(async () => {
    const boards = await Promise.all(pages.map(boardOf));
    const isSame = new Set(boards.map((board) => JSON.stringify(board))).size === 1;
    return isSame && boards[0]![2]!.length === 3;
  });
  await first.getByText('The server has everything.').waitFor();
  await first.locator('.node.leader').getByRole('button', { name: 'Replica' }).click();
  await first.locator('[data-path=leader][aria-current=true]').waitFor();
  await screenshot(first, 'server');

  await using bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
  const columns: unknown[] = [];
  const [end] = await bus.admin.listOffsets('board', 'latest');
  for await (const { key, value, offset } of bus.consume('board', { from: 'earliest' })) {
    // The first ten records create the five cards that every new board has.
    if (offset >= 10 && String(key).endsWith('/place'))
      columns.push((value as { readonly column: string }).column);
    if (offset === end!.offset - 1) break;
  }
  expect(columns.filter((column) => column !== 'done')).toEqual(
    Array.from({ length: 10 }, (_, move) => (move % 2 === 0 ? 'doing' : 'ideas')),
  );

  const card = 'bad00000-0000-4000-8000-000000000000';
  const invalid: readonly (readonly [string, unknown])[] = [
    ['__proto__/text', 'x'],
    [`${card}/place`, { column: 'constructor', position: 'a0' }],
    [`${card}/place`, { column: 'done', position: '!' }],
    [`${card}/text`, { toString: 1 }],
    ['', null],
  ];
  let number = 0;
  const headers = () => ({ author, number: String(++number), name: MARKUP });
  for (const [key, value] of invalid) await bus.send('board', { key, value, headers: headers() });
  await bus.send('pointers', {
    key: author,
    value: { name: MARKUP, hue: 1, spot: { x: 0.5, y: 0.5 } },
  });
  await bus.send('board', { key: `${card}/text`, value: MARKUP, headers: headers() });
  await bus.send('board', {
    key: `${card}/place`,
    value: { column: 'doing', position: 'a0' },
    headers: headers(),
  });
  await until(async () => (await boardOf(other))[1]!.includes(MARKUP));
  await other.locator('.pointer', { hasText: MARKUP.slice(0, 10) }).waitFor();
  expect(await other.title()).toContain('Odradek');
  expect(await other.locator('main img, main script').count()).toBe(0);
  const address = `${broker.webSocket.host}:${broker.webSocket.port}`;
  expect(await other.getAttribute('#console', 'href')).toBe(`http://${address}/`);
  expect(new Set([...ada.hosts, ...bob.hosts])).toEqual(new Set([new URL(site.url).host, address]));
});

it('says why the board cannot be opened', async () => {
  await using visitor = await site.visitor();
  await expect(visitor.open('?server=ftp://127.0.0.1')).rejects.toThrow(
    /no card appeared[^]*The board cannot be opened: .* is not an address/,
  );
});
