/** Tests what a collection in a page shows when the server refuses its topic or its login. */
import { expect, it } from 'vitest';
import { serveSite } from '../page/page.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientContext } from '../support/patient-context.ts';
import { Server, topicOf } from './server.ts';

const code = `
  import { topicCollection } from '@odradek/state/tanstack-db';
  import { openBus } from '@odradek/web/bus';
  import { createCollection } from '@tanstack/db';

  globalThis.visit = async (upstream, token, topic, id, mirrored = topic) => {
    const bus = await openBus({ name: 'shop', upstream, user: 'ada', credentials: () => token, mirror: [mirrored] });
    while (bus.getSnapshot().mirror?.state !== 'following' && bus.getSnapshot().mirror?.state !== 'refused')
      await new Promise((resolve) => bus.subscribe(resolve));
    const rows = createCollection(topicCollection({ bus, topic, getKey: (row) => row.id }));
    try {
      await rows.preload();
      await rows.insert({ id }).isPersisted.promise;
      return [...rows.keys()].sort();
    } catch (error) {
      return rows.status + ': ' + error.message;
    } finally {
      await bus.close();
    }
  };
`;

it('a collection reports a missing right as an error, and goes on working when the login is rejected', async () => {
  await using server = await Server.start();
  await server.write('rows', [{ key: 'a', value: { id: 'a' } }]);
  await using site = await serveSite({ code });
  await using browser = sharedChromium();
  const page = await (await patientContext(browser)).newPage();
  await page.goto(site.origin);
  const visit = (...args: readonly string[]): Promise<unknown> =>
    page.evaluate(`visit(...${JSON.stringify([`ws://127.0.0.1:${server.link.port}`, ...args])})`);
  const token = await server.tokenOf('ada');

  expect(await visit(token, topicOf('bob'), 'x')).toMatch(
    /^error: .*orders\.bob.*TOPIC_AUTHORIZATION_FAILED/,
  );
  for (const topic of [topicOf('bob'), 'orders.nobody'])
    expect(await visit(token, topic, 'x', 'orders.*')).toMatch(
      /^error: .*TOPIC_AUTHORIZATION_FAILED/,
    );
  expect(await visit(token, 'rows', 'b')).toEqual(['a', 'b']);
  const withoutSignature = token.replace(/[^.]+$/, 'AAAA');
  expect(await visit(withoutSignature, 'rows', 'c')).toEqual(expect.arrayContaining(['a', 'c']));
});
