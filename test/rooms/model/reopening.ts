/** A further page, whose storage misses an operation. Its leading tab then crashes, and it opens its timeline again offline. */
import { watched } from '@odradek/simulator/testing/rooms';
import { readerTopics } from './app.ts';
import { eventsOf } from './room.ts';
import { settle, type Operation, type Step } from './step.ts';
import { lineOf, type Seen } from './values.ts';

/** It counts when the page has shown something that its storage lacks. */
export const REOPENED = 'reopened timeline';

const LOADING_MS = 1000;
const PATIENCE_MS = 60_000;

const { messages } = readerTopics(2);

const textOf = (snapshot: { readonly messages: readonly Seen[] }): string =>
  snapshot.messages.map((it) => lineOf(it, 2)).join('; ');

export async function withReopenedTimeline(operation: Operation, step: Step): Promise<void> {
  const { model, site } = step;
  const { world } = site;
  const { page } = site.newBrowser();
  const room = page.front().room(step.room);
  const open = () => watched(room.timeline(messages, { last: Infinity }));
  await page.lead();
  const before = open();
  await world.wait(LOADING_MS);
  const stored = textOf(before());
  page.storageError = new Error('the disk is busy');
  await operation.run(step);
  await settle(step);
  const shown = textOf(before());

  room.leave();
  page.crash();
  page.storageError = undefined;
  page.setOffline(true);
  await page.lead();
  const after = open();
  await world.wait(LOADING_MS);
  for (const snapshot of after.all) {
    const isWithheld = snapshot.messages.length === 0 && snapshot.completeAtMs === undefined;
    if (!isWithheld && textOf(snapshot) !== shown)
      site.fail(`a reopened timeline goes back from «${shown}» to «${textOf(snapshot)}»`);
  }

  page.setOffline(false);
  const isBack = (): boolean =>
    after().completeAtMs !== undefined &&
    (after().messages.length > 0 || shown === '' || eventsOf(model.room(step.room)).length === 0);
  if (!(await world.scheduler.run(world.scheduler.nowMs + PATIENCE_MS, isBack)))
    site.fail('a reopened timeline is not complete although its page is online');
  room.leave();
  page.crash();
  if (shown !== stored) step.count(REOPENED);
}
