import { changesTo } from '@odradek/client/versions';

/** The last version of a topic or table whose migration does more than add fields, or else 1. */
export function lastReshapingOf(topic: Parameters<typeof changesTo>[0]): number {
  let version = topic.version ?? 1;
  for (; version > 1 && topic.migrate?.[version]; version--) {
    const { rename, convert, remove, value } = changesTo(topic, version);
    if (rename ?? convert ?? remove ?? value) break;
  }
  return version;
}
