/** Puts together what a room server offers to the bridges from databases. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { answerAboutOrphans } from '../admission/outside-orphans.ts';
import { answerAboutReuses } from '../admission/outside-reuses.ts';
import { readLogIds } from '../log/log-id.ts';
import type { Services } from '../services.ts';
import type { BridgePort } from './api.ts';
import { sourceOf } from './chunks.ts';
import { validateChange } from '../admission/validate-change.ts';
import { sourceLogs } from './source-logs.ts';

interface Host extends Pick<BridgePort, 'recheck'> {
  readonly serving: Promise<void>;
  hasReaders(): boolean;
}

export interface Bridges {
  readonly port: BridgePort;
  metrics(): MetricFamily[];
}

export function bridgesOf(services: Services, host: Host): Bridges {
  const { app, clock, random, logger, presence, logs, holds } = services;
  const { recheck, serving } = host;
  const { logOf, restarts } = sourceLogs(services, serving);
  answerAboutOrphans(services);
  answerAboutReuses(services);
  const readers = new Set<() => readonly MetricFamily[]>();
  return {
    metrics: () => merged([...readers].flatMap((read) => read())),
    port: {
      ...{ app, clock, random, logger, recheck, restarts },
      // `sourceOf` throws for an invalid id.
      logOf: (source) => logOf(sourceOf(source).id),
      async sources() {
        await serving;
        const ids = await logs.state.partition.whenSynced(() => readLogIds(logs));
        return ids.map(({ key }) => key!);
      },
      holdLocally: (awaited) => holds.locally(awaited),
      validate: (room, topic, change) => validateChange(services, room, topic, change),
      protectRows: (database) => services.followedRows.follow(database, serving),
      mayHaveReaders: () => host.hasReaders() || presence.hasPeers,
      addMetrics(read) {
        readers.add(read);
        return () => void readers.delete(read);
      },
    },
  };
}

/** Prometheus refuses a family that comes twice. */
function merged(families: readonly MetricFamily[]): MetricFamily[] {
  const byName = new Map<string, MetricFamily>();
  for (const family of families) {
    const samples = [...(byName.get(family.name)?.samples ?? []), ...family.samples];
    byName.set(family.name, { ...family, samples } as MetricFamily);
  }
  return [...byName.values()];
}
