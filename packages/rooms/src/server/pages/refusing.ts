/** Tells a page of a refusal, and keeps it for operators. */
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Page } from './page.ts';

type Fields<Type extends FromServer['type']> = Omit<MessageOf<FromServer, Type>, 'type'>;

export function deny({ output, services, account }: Page, denial: Fields<'denied'>): void {
  services.refusals.note(account.id, { action: 'join', ...denial });
  output.send({ type: 'denied', ...denial });
}

export function failRequest(
  { output, services, account }: Page,
  { id, room, topic }: { readonly id: number; readonly room: string; readonly topic: string },
  errorName: Fields<'failed'>['errorName'],
  reason: string,
): void {
  services.refusals.note(account.id, { action: 'read', room, topic, errorName, reason });
  output.send({ type: 'failed', id, errorName, reason });
}
