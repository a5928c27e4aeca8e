/** Decides about a page's edit or removal of an event. */
import { changeMark } from '../log/change-marks.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import { whyRefused } from '../users/rule-evaluator.ts';
import { authorizeWrite, shownToRule, type Sender } from './authorize-write.ts';
import { refused, type SentWrite } from './validate-form.ts';
import { eventOfPage, type Changer } from './event-lookup.ts';
import { checkVersion } from './gate.ts';
import { proofHeaders, type Prover } from './proofs.ts';
import type { WritePlan } from './write-plan.ts';

export type ChangeSender = Sender & Changer & Prover;

/** Fails as `authorizeWrite` does. */
export async function authorizeChange(
  sender: ChangeSender,
  plan: WritePlan,
  write: SentWrite,
): Promise<Accepted | Refused> {
  const { services, allowance } = sender;
  const { room, headers, defaults } = write;
  let { value } = write;
  const { topic } = plan;
  const rules = services.app.rulesOf(room)!;
  const verb = value === null ? 'remove' : 'edit';
  const usualReason = `you may not ${verb} this event`;
  checkVersion(topic, write);
  const rule = rules[verb]?.get(topic.name);
  if (rule === undefined) return refused('NotAllowed', usualReason);
  const event = await eventOfPage(sender, services.logs.of(topic.name, room).partition, write);
  if (event === undefined) return refused('EventMissing', 'the event does not exist any more');
  checkVersion(topic, event);
  allowance.take('work', 1 + event.sizeBytes / BYTES_PER_RECORD);
  const { key } = event;
  if (value !== null) {
    const edited = { topic: topic.name, room, key, value, headers, defaults, editedEvent: event };
    const asNew = await authorizeWrite(sender, plan, edited, undefined);
    if ('reason' in asNew) return asNew;
    value = asNew.value;
  }
  const subject = {
    ...{ room, params: rules.params },
    previous: { ...(await shownToRule(services, topic, event)), key },
    value: value && (await shownToRule(services, topic, event.with({ value, headers }))).value,
  };
  const user = await sender.user();
  const question = {
    kind: 'write',
    rule,
    about: event.offset,
    user,
    subject,
    room,
    usualReason,
  } as const;
  const reason = await whyRefused(sender, question);
  if (reason !== undefined) return refused('NotAllowed', reason);
  const mark = changeMark(event, { value, headers });
  return { ...mark, headers: [...mark.headers, ...proofHeaders(sender, write, event)] };
}
