/** What a welcome says about the versions of the app. It depends on no row, so it tells nothing about hidden ones. */
import type { App } from '../../app/rules.ts';
import { lastReshapingOf } from '../../queries/reshaping.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';

type Versions = Pick<MessageOf<FromServer, 'welcome'>, 'versions' | 'laterVersions'>;

export function versionsOf({ topics, tables, viewed = {} }: App): Versions {
  const all = [...topics.values(), ...(tables?.values() ?? [])];
  const withView = Object.values(viewed).flat();
  const versions = all
    .filter(({ name, indexes = {} }) => withView.includes(name) || Object.keys(indexes).length > 0)
    .map(({ name, version = 1 }) => [name, version] as const);
  const later = all
    .filter(({ version = 1 }) => version > 1)
    .map((it) => [it.name, [it.version!, lastReshapingOf(it)] as const] as const);
  return {
    versions: versions.length > 0 ? Object.fromEntries(versions) : undefined,
    laterVersions: Object.fromEntries(later),
  };
}
