/**
 * The periodic work of a standalone broker, for a host that stops the broker while nothing happens. Such a broker never
 * runs for long enough to reach its timers (lifecycle/housekeeping.ts). Other hosts only finish the erasures before a stop.
 */
import { finishErasure, keepUp, type UpkeepBudget } from '@odradek/log/upkeep';
import type { Broker } from './broker.ts';
import { within } from './lifecycle/shutdown.ts';
import type { AllServices } from './parts/services.ts';
import type { BrokerServices } from './services.ts';

export interface UpkeepOutcome {
  /**
   * The wall time at which to call `runUpkeep` again, which may have passed. Undefined if only a client can cause more
   * work. Offsets, producers and transactional ids expire in any run, but cause none: they take little space.
   */
  readonly nextDueAtMs: number | undefined;
  /**
   * A group has members, or the tree has sessions. Their timeouts begin anew with each start, so those whose clients
   * are gone expire only if the broker keeps running.
   */
  readonly hasSessions: boolean;
}

/** The parts may not be loaded. */
type Services = BrokerServices &
  Partial<Pick<AllServices, 'groups' | 'transactions' | 'shareStates'>>;

/** Takes a few seconds of processor time. */
const REWRITTEN_BYTES_MAX = 128 * 1024 * 1024;
/** How often, and how long, a run waits for a coordinator. */
const PAUSES_MAX = 1000;
const PAUSE_MS = 5;
/** Well below the 10 s after which Docker kills a process that it has asked to stop. */
const ERASURES_AT_STOP_MS = 5_000;

const servicesOfBrokers = new WeakMap<Broker, Services>();

/**
 * Does what is due, and writes nothing if nothing is. The broker must be running. Work that fails is logged, and is
 * tried again in the next run, but does not ask for one.
 */
export async function runUpkeep(broker: Broker): Promise<UpkeepOutcome> {
  const services = servicesOf(broker);
  const transactionsDueMs = await runCoordinators(services);
  const dueMs = Math.min(transactionsDueMs, await keepLogsUp(services));
  return { nextDueAtMs: dueMs < Infinity ? dueMs : undefined, hasSessions: hasSessions(services) };
}

/**
 * A log erases records a moment after their mark. Before a stop, this runs the erasures that still wait, because the
 * data folder may never be opened again. It warns of the logs that it has not finished, and never rejects.
 */
export async function finishErasures(broker: Broker): Promise<void> {
  if (!broker.isReady) return;
  const { replicas, clock, logger } = servicesOf(broker);
  const unfinished = new Set<string>();
  const passes = [...replicas.all()].map(async ({ topic, partition, log }) => {
    if (log?.config.erases !== true) return;
    const name = `${topic}-${partition}`;
    unfinished.add(name);
    try {
      if (await finishErasure(log)) unfinished.delete(name);
    } catch (error) {
      logger.error(`an erasure in ${name} failed`, { error });
    }
  });
  await within(Promise.all(passes), ERASURES_AT_STOP_MS, clock);
  if (unfinished.size > 0)
    logger.warn('erased records may stay in the files of these logs until the broker runs again', {
      logs: [...unfinished],
    });
}

function servicesOf(broker: Broker): Services {
  if (!servicesOfBrokers.has(broker))
    broker.attach((services) => {
      servicesOfBrokers.set(broker, services);
      return { stop: () => void servicesOfBrokers.delete(broker) };
    });
  return servicesOfBrokers.get(broker)!;
}

/** Resolves with the time at which the first open transaction times out. Until then it holds readers back. */
async function runCoordinators(services: Services): Promise<number> {
  const { groups, transactions, shareStates, clock } = services;
  const startMs = clock.wallTimeMs();
  for (const coordinator of [groups, shareStates, transactions])
    await until(services, () => coordinator?.runChecks() ?? true);
  const timeoutsMs = (): number[] =>
    (transactions?.list() ?? []).flatMap(([, { status, startTimestampMs, timeoutMs }]) => {
      if (status === 'Ongoing') return startTimestampMs + timeoutMs + 1;
      return status === 'PrepareAbort' || status === 'PrepareCommit' ? startMs : [];
    });
  await until(services, () => timeoutsMs().every((ms) => ms > startMs));
  return timeoutsMs().reduce((first, ms) => (ms > startMs ? Math.min(first, ms) : first), Infinity);
}

async function until({ clock, logger }: Services, isDone: () => boolean): Promise<void> {
  for (let pauses = 0; !isDone(); pauses++) {
    if (pauses === PAUSES_MAX) return logger.warn('a coordinator is busy: its upkeep is postponed');
    await new Promise<void>((resolve) => clock.setTimeout(resolve, PAUSE_MS));
  }
}

async function keepLogsUp(services: Services): Promise<number> {
  const { replicas, settings, logger } = services;
  const budget: UpkeepBudget = {
    rewrittenBytesLeft: REWRITTEN_BYTES_MAX,
    mapBytesMax: settings.broker['log.cleaner.dedupe.buffer.size'],
    compacts: settings.broker['log.cleaner.enable'],
  };
  let dueMs = Infinity;
  for (const { topic, partition, replica, log } of [...replicas.all()]) {
    if (log === undefined || replica.role !== 'leader' || replica.isMirror) continue;
    try {
      dueMs = Math.min(dueMs, await keepUp(log, budget));
    } catch (error) {
      logger.error(`the upkeep of ${topic}-${partition} failed and will be tried again`, { error });
    }
  }
  return dueMs;
}

function hasSessions({ groups, quorum }: Services): boolean {
  const listed = groups?.listGroups({ statesFilter: [], typesFilter: [] }).groups ?? [];
  return (
    quorum.tree.sessionCount > 0 ||
    listed.some(({ groupState }) => groupState !== 'Empty' && groupState !== 'Dead')
  );
}
