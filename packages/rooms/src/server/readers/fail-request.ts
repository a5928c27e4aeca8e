import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Recipient } from './recipient.ts';

/** Tells the page, and keeps the refusal for operators. */
export function failRequest(
  { output, services, account }: Recipient,
  { id, room, topic }: { readonly id: number; readonly room: string; readonly topic: string },
  errorName: MessageOf<FromServer, 'failed'>['errorName'],
  reason: string,
  isLasting?: boolean,
): void {
  services.refusals.note(account.id, { action: 'read', room, topic, errorName, reason });
  output.send({ type: 'failed', id, errorName, reason, ...(isLasting && { isLasting }) });
}
