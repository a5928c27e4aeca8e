/** Tells a page of a refusal, and keeps it for operators. */
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Page } from './page.ts';
import { noSuchTopic } from '../admission/validate-form.ts';
import { failRequest } from '../readers/fail-request.ts';

type Fields<Type extends FromServer['type']> = Omit<MessageOf<FromServer, Type>, 'type'>;

export function deny({ output, services, account }: Page, denial: Fields<'denied'>): void {
  services.refusals.note(account.id, { action: 'join', ...denial });
  output.send({ type: 'denied', ...denial });
}

/** For a topic that the app lacks. The page repeats the request if another version has the topic. Never rejects. */
export async function failUnknown(
  page: Page,
  request: Parameters<typeof failRequest>[1],
): Promise<void> {
  const { topic } = request;
  if (await page.services.otherTopics.mayHave(topic)) {
    const reason = `this server has a version of the app without the topic ${JSON.stringify(topic)}`;
    failRequest(page, request, 'Unavailable', reason, true);
  } else failRequest(page, request, 'UnknownTopic', noSuchTopic(topic));
}
