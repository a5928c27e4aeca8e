import type { ActorKind, App } from '../../app/rules.ts';
import { ACTOR_TOPICS, ACTOR_VERSION_HEADER, versionInHeader } from '../../records/actors.ts';
import type { Content } from '../../records/room-record.ts';
import { ServerOutdated } from '../log/writes/write.ts';

export const kindOfTopic = ({ actors }: App, topic: string): ActorKind | undefined =>
  topic.startsWith(ACTOR_TOPICS)
    ? actors?.find(({ topics }) => topics.state.name === topic || topics.events.name === topic)
    : undefined;

/** An event of a newer version waits in the page's outbox. In the topic, any user could make an actor wait with one. */
export function checkActorVersion(kind: ActorKind, { headers }: Content): void {
  const { version = 1 } = kind.options;
  if (
    headers.some(
      ({ key, value }) => key === ACTOR_VERSION_HEADER && versionInHeader(value) > version,
    )
  )
    throw new ServerOutdated(`${kind.name} has version ${version} on this server`);
}
