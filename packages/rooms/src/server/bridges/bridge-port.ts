/** Puts together what a room server offers to the bridges from databases. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { logIdOf } from '../log/log-id.ts';
import type { Services } from '../services.ts';
import type { BridgePort, SourceLog } from './api.ts';
import { ChangeWriter } from './change-writer.ts';
import { sourceOf, type Source } from './chunks.ts';
import { effectsOf, rowsOf } from './stored-rows.ts';
import { validateChange } from './validate-change.ts';
import { lastPositionOf } from './witnesses.ts';
import type { sharedLog } from './shared-log.ts';

interface Host extends Pick<BridgePort, 'recheck'> {
  readonly serving: Promise<void>;
  hasReaders(): boolean;
}

export interface Bridges {
  readonly port: BridgePort;
  metrics(): MetricFamily[];
}

export function bridgesOf(services: Services, host: Host, share?: typeof sharedLog): Bridges {
  const { app, clock, random, logger, logs, presence } = services;
  const { recheck, serving } = host;
  const writer = new ChangeWriter(services);
  const shared = share?.(services, writer, serving);
  const readers = new Set<() => readonly MetricFamily[]>();
  return {
    metrics: () => merged([...readers].flatMap((read) => read())),
    port: {
      ...{ app, clock, random, logger, recheck },
      logOf(source) {
        const local = logOf(services, writer, serving, sourceOf(source));
        return shared?.logOf(source, local.id) ?? local;
      },
      validate: (room, topic, change) => validateChange(services, room, topic, change),
      restarts: () =>
        shared?.restarts() ??
        logs.all().reduce((sum, { partition }) => sum + partition.restarts, 0),
      mayHaveReaders: () => host.hasReaders() || presence.hasPeers,
      addMetrics(read) {
        readers.add(read);
        return () => void readers.delete(read);
      },
    },
  };
}

function logOf(
  services: Services,
  writer: ChangeWriter,
  serving: Promise<void>,
  source: Source,
): SourceLog {
  const { logs } = services;

  return {
    async id(outdated) {
      await serving;
      return logIdOf(services, source.id, outdated);
    },
    async write(room, topic, changes) {
      await serving;
      return writer.write(source, room, topic, changes);
    },
    async hasWritten(topic, witness) {
      await serving;
      const { partition } = logs.of(topic, witness.room);
      return (await lastPositionOf(partition, source, witness.room, witness)) >= witness.position;
    },
    async sync(topic) {
      await serving;
      await Promise.all(logs.partitionsOf(topic).map(({ partition }) => partition.sync()));
    },
    async positionOf(room, topic) {
      await serving;
      const { partition } = logs.of(topic, room);
      if (!partition.hasCaughtUp) await partition.sync();
      return partition.ask((store) => store.writes.last(room, source.writer));
    },
    async effectsOf(room, topic, changes) {
      await serving;
      const { partition } = logs.of(topic, room);
      if (!partition.hasCaughtUp) await partition.sync();
      return effectsOf(partition, room, changes);
    },
    async *rows(topic, count) {
      await serving;
      for (const { partition } of logs.partitionsOf(topic)) {
        if (!partition.hasCaughtUp) await partition.sync();
        yield* rowsOf(partition, source, count);
      }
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
