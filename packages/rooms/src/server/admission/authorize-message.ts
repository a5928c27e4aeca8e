/** Decides about a message of a request to a stream. Unlike a page, such a request need not name its version. */
import { fieldOf, isPlainObject, isSameValue } from '@odradek/client/same-value';
import { changesTo, withVersion } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import { authorizeWrite, type Sender } from './authorize-write.ts';
import { parse, presentValue } from './decode.ts';
import { validateWellFormed, type Candidate } from './gate.ts';
import { isJson, problemOfContent, refused } from './validate-form.ts';
import { planOf } from './write-plan.ts';
import { WRITERS } from './writers.ts';

export interface Destination {
  readonly topic: string;
  readonly room: string;
  readonly version?: number | undefined;
}

/** Fails as `authorizeWrite` does. */
export async function authorizeMessage(
  sender: Sender,
  { topic: name, room, version }: Destination,
  value: Uint8Array,
): Promise<Accepted | Refused> {
  const { app } = sender.services;
  const topic = app.topics.get(name)!;
  const write = { topic: name, room, key: null, value, headers: withVersion([], version ?? 1) };
  const problem = problemOfContent(app, topic, write);
  if (problem !== undefined) return refused('InvalidRecord', problem);
  const plan = planOf(sender.services, room, topic, null);
  const mayBeMisread = version === undefined && (topic.version ?? 1) > 1 && plan.rule !== undefined;
  if (mayBeMisread && (await isAmbiguous(sender, topic, write)))
    return refused(
      'InvalidRecord',
      `the message means something else in each version of ${name}: add ?version=${topic.version} to the address, or the earlier version that you write`,
    );
  return authorizeWrite(sender, plan, write, undefined);
}

/** Whether a message that counts as version 1 could be of the present version, and the migrations would then spoil it. */
async function isAmbiguous(sender: Sender, topic: AnyTopic, write: Candidate): Promise<boolean> {
  const asPresent = { ...write, headers: withVersion([], topic.version!) };
  if ('reason' in (await validateWellFormed(WRITERS.user, sender, topic, asPresent, undefined)))
    return false;
  const migrated = presentValue(sender.services, topic, write)!;
  if ('reason' in migrated) return true;
  if (!isJson(topic))
    return (
      migrated.length !== write.value!.length ||
      migrated.some((byte, at) => byte !== write.value![at])
    );
  const [before, after] = [parse(write.value), parse(migrated)];
  if (!isPlainObject(before) || !isPlainObject(after)) return !isSameValue(before, after);
  const isOld = formerNamesOf(topic).some(
    (name) => Object.hasOwn(before, name) && !Object.hasOwn(after, name),
  );
  return (
    !isOld && Object.keys(before).some((name) => !isSameValue(before[name], fieldOf(after, name)))
  );
}

/** Of the fields that the migrations rename or remove. */
function formerNamesOf(topic: AnyTopic): string[] {
  const names = new Set<string>();
  for (let version = 2; version <= topic.version!; version++) {
    const { rename = {}, remove = [] } = changesTo(topic, version);
    for (const name of Object.keys(rename)) names.add(name);
    for (const name of Object.values(rename)) names.delete(name);
    for (const name of remove) names.add(name);
  }
  return [...names];
}
