/** During a deploy, the owner of a room may have another version of the app than its caller. */
import type { AnyTopic, App } from '../../../app/rules.ts';
import { topicOrTable } from '../../../app/tables.ts';
import { OnlyAtCaller, type InRoom } from './api.ts';

export interface InTopic extends InRoom {
  /** It may be a table. */
  readonly topic: string;
  /** A result of `shapeOf`. Set if the owner looks into the values. */
  readonly shape?: string;
}

const shapes = /* @__PURE__ */ new WeakMap<AnyTopic, string>();

export function shapeOf(topic: AnyTopic): string {
  if (!shapes.has(topic)) shapes.set(topic, JSON.stringify([topic.version ?? 1, topic.indexes]));
  return shapes.get(topic)!;
}

export function ownTopic(app: App, { topic: name, shape }: InTopic): AnyTopic {
  const topic = topicOrTable(app, name);
  if (topic !== undefined && (shape === undefined || shape === shapeOf(topic))) return topic;
  throw new OnlyAtCaller(`the owner lacks this version of ${name}`);
}
