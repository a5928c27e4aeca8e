import type { Page } from './page.ts';
import { noSuchTopic } from './write-form.ts';

/** Ends a request for a topic that the app lacks. The page repeats it if another version has the topic. Never rejects. */
export async function failUnknown(page: Page, id: number, topic: string): Promise<void> {
  const isWorthRepeating = await page.services.otherTopics.mayHave(topic);
  page.output.send({
    type: 'failed',
    id,
    errorName: isWorthRepeating ? 'Unavailable' : 'UnknownTopic',
    reason: isWorthRepeating
      ? `this server has a version of the app without the topic ${JSON.stringify(topic)}`
      : noSuchTopic(topic),
  });
}
