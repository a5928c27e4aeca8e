import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, topic } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { ConsoleBrowser } from './console-page.ts';
import { sharedBroker, type SharedBroker } from './shared-broker.ts';

const MARKUP = [
  '<img src=x onerror="globalThis.injected=1">',
  '</pre><script>globalThis.injected=1</script>',
  '"><svg onload=globalThis.injected=1>',
  '${globalThis.injected=1}{{injected}}<!--lit-part-->',
  '\u202etxet desrever\u0000\u001b[31m',
];

describe('messages in the console', () => {
  const browser = new ConsoleBrowser();
  let broker: SharedBroker;
  let bus: Bus;
  beforeAll(async () => {
    broker = await sharedBroker();
    bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await bus.close();
    await broker[Symbol.asyncDispose]();
  });

  const fill = async (name: string, partitions: number, records: number): Promise<void> => {
    await bus.admin.createTopic({ name, partitions });
    await Promise.all(
      Array.from({ length: records }, (_, n) =>
        bus.producer.send(name, {
          partition: n % partitions,
          key: new TextEncoder().encode(`k${n}`),
          value: new TextEncoder().encode(JSON.stringify({ n })),
          timestampMs: 1_700_000_000_000 + n * 1000,
        }),
      ),
    );
  };

  it('are shown from the newest, from an offset and from a time', async () => {
    await fill('orders', 3, 3000);
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    const first = page.locator('.sheet [role=row]').first();
    await console.goTo('/topics/orders/messages');
    await first.getByText('{"n":2999}').waitFor();
    await console.expectNoProblems('messages');
    await console.goTo('/topics/orders/messages?partition=1&offset=500&order=oldest');
    await first.getByText('{"n":1501}').waitFor();
    const time = new Date(1_700_000_000_000 + 700_000);
    const local = new Date(time.getTime() - time.getTimezoneOffset() * 60_000);
    await console.goTo(
      `/topics/orders/messages?order=oldest&time=${local.toISOString().slice(0, 19)}`,
    );
    await first.getByText('{"n":700}').waitFor();
  });

  it('are never interpreted as HTML', async () => {
    await bus.admin.createTopic({ name: 'hostile' });
    const hostile = topic('hostile', { key: 'string', value: 'string' });
    for (const text of MARKUP)
      await bus.send(hostile, { key: text, value: text, headers: { [text]: text } });
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    for (const [offset, text] of MARKUP.entries()) {
      await console.goTo(`/topics/hostile/messages?record=0:${offset}`);
      await page.getByRole('heading', { name: `Offset ${offset} of` }).waitFor();
      // The last text has control characters, so the console shows its bytes.
      if (offset < MARKUP.length - 1)
        expect(await page.locator('pre[aria-label=Value]').textContent()).toBe(text);
    }
    await console.expectNoProblems('messages-hostile');
    expect(await page.evaluate(() => 'injected' in globalThis)).toBe(false);
  });

  it('are shown in part if they are deeply nested, huge, or have very many headers', async () => {
    await bus.admin.createTopic({ name: 'large' });
    const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
    const headers = Array.from({ length: 20_000 }, (_, n) => ({ key: `h${n}`, value: null }));
    const value = bytesOf(`${'['.repeat(15_000)}${']'.repeat(15_000)}`);
    await bus.producer.send('large', { key: bytesOf('k'.repeat(300_000)), value, headers });
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics/large/messages?record=0:0');
    const lengthOf = async (part: string): Promise<number | undefined> =>
      (await page.locator(`pre[aria-label=${part}]`).textContent())?.length;
    expect(await lengthOf('Value')).toBeLessThan(2 * value.length);
    expect(await lengthOf('Key')).toBe(64 * 1024);
    expect(await page.locator('dl.mono dt').count()).toBe(100);
    await page.getByRole('button', { name: 'Show more of the headers' }).click();
    await page.getByText('prints all 20,000 headers').waitFor();
    await page.getByRole('button', { name: 'Send again…' }).click();
    await page.getByText('Too large to edit, sent unchanged', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('Sent to partition 0, offset 1').waitFor();
    await console.goTo('/topics/large/messages?record=0:1');
    await page.getByRole('heading', { name: 'Offset 1 of' }).waitFor();
    await page.getByRole('button', { name: 'Show all 293 KiB' }).waitFor();
    await page.getByRole('button', { name: 'Show more of the headers' }).waitFor();
  });

  it('are found by value, key, header and JSON, and the address of a search can be shared', async () => {
    await fill('searched', 2, 2000);
    const found = topic('searched', { key: 'string', value: 'json' });
    await bus.send(found, {
      key: 'wanted',
      value: { user: { id: 7 } },
      headers: { trace: 'abc' },
    });
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics/searched/messages');
    await page.getByRole('button', { name: 'Filter' }).click();
    const rows = page.locator('.sheet [role=row]');
    for (const [field, condition] of [
      ['JSON', 'user.id=7'],
      ['Header', 'trace=abc'],
      ['Key has', '/^wan/'],
      ['Value has', '"id":7'],
    ] as const) {
      await page.getByLabel(field).fill(condition);
      await page.getByLabel(field).press('Enter');
      await page.getByText('1 found in 2,001 of 2,001').waitFor();
      expect(await rows.count()).toBe(1);
      await rows.getByText('wanted').waitFor();
      if (field === 'JSON') {
        await console.expectNoProblems('messages-filtered');
        await using other = await browser.open(broker.webSocket);
        await other.page.goto(page.url());
        await other.page.getByText('1 found in 2,001 of 2,001').waitFor();
      }
      await page.getByLabel(field).fill('');
      await page.getByLabel(field).press('Enter');
      await page.getByText('2,001 records').waitFor();
    }
    await page.getByLabel('JSON').fill('nonsense');
    await page.getByLabel('JSON').press('Enter');
    await page.getByRole('alert').getByText('write it as path=value').waitFor();
  });

  it('can be sent, and sent again with a change', async () => {
    await bus.admin.createTopic({ name: 'sent', partitions: 2 });
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics/sent/messages');
    await page.getByText('No records here yet').waitFor();
    await page.getByRole('button', { name: 'Send a record' }).click();
    await page.getByRole('textbox', { name: 'Key' }).fill('k');
    await page.getByLabel('Value', { exact: true }).fill('first');
    await page.getByLabel('Headers').fill('trace=42');
    await page.getByLabel('Partition', { exact: true }).last().fill('1');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.locator('.sheet [role=row]').getByText('first').click();
    await page.getByRole('button', { name: 'Send again' }).click();
    await console.expectNoProblems('message-send-again');
    await page.getByLabel('Value', { exact: true }).last().fill('second');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.locator('.sheet [role=row]').getByText('second').waitFor();
    const read: string[] = [];
    const records = bus.consume(topic('sent', { key: 'string', value: 'string' }), {
      from: 'earliest',
    });
    for await (const { key, value, headers } of records) {
      read.push(`${key}=${value} ${new TextDecoder().decode(headers[0]!.value!)}`);
      if (read.length === 2) break;
    }
    expect(read.toSorted()).toEqual(['k=first 42', 'k=second 42']);
  });

  it('are followed live at 5,000 records a second, with a count of dropped ones, and can be paused', async () => {
    await bus.admin.createTopic({ name: 'busy', partitions: 2 });
    await using console = await browser.open(broker.webSocket);
    const { page } = console;
    await console.goTo('/topics/busy/messages?live=on');
    await page.getByText('0 received').waitFor();
    let n = 0;
    const value = (): Uint8Array => new TextEncoder().encode(`event ${(n += 1)}`);
    const sending = setInterval(() => {
      for (let each = 0; each < 250; each += 1)
        void bus.producer.send('busy', { key: null, value: value(), partition: each % 2 });
    }, 50);
    try {
      await page.getByText('older ones dropped from view').waitFor();
      const clickedMs = performance.now();
      await page.getByRole('button', { name: 'Pause' }).click();
      await page.getByText('new since then').waitFor();
      process.stdout.write(`paused within ${Math.round(performance.now() - clickedMs)} ms\n`);
      const first = page.locator('.sheet [role=row]').first();
      const before = await first.textContent();
      await page.getByText(/^Paused; [1-9][\d,]{3,} new since then/).waitFor();
      expect(await first.textContent()).toBe(before);
      await console.expectNoProblems('messages-live');
      await page.getByRole('button', { name: 'Resume' }).click();
      await page.getByRole('button', { name: 'Pause' }).waitFor();
    } finally {
      clearInterval(sending);
    }
  });
});
