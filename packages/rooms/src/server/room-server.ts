/** Assembles a room server, starts its parts, and stops them. */
import { AuthenticationFailed } from '@odradek/client';
import { checkOptions } from '@odradek/ports/options';
import { uuidFromBytes, uuidToBase64 } from '@odradek/protocol/core';
import { limitsOf } from '../app/limits.ts';
import type { RecheckOptions, RoomServer, RoomServerOptions } from './api.ts';
import { bridgesOf } from './bridges/bridge-port.ts';
import { createServices } from './create-services.ts';
import { makeSpaceForState } from './erasure/make-space.ts';
import { FileAccess } from './files/access/file-access.ts';
import { labelledStoreOf } from './files/labelled-store.ts';
import { Handlers } from './handlers/handlers.ts';
import { RECHECK_OPTIONS } from './server-code/option-tables.ts';
import { roomLister } from './readers/list-rooms.ts';
import {
  RoomsConfigError,
  createControlTopic,
  createTopics,
  sharesTopicOf,
  stateTopicOf,
  type TopicFacts,
} from './log/create-topics.ts';
import { Readiness } from './operators/readiness.ts';
import { roomMetrics } from './operators/room-metrics.ts';
import { answer } from './operators/answers.ts';
import { inspectorOf } from './operators/data/inspector.ts';
import { QuestionDesk } from './operators/question-desk.ts';
import { Pages } from './connections/pages.ts';
import type { ControlChannel } from './log/control-channel.ts';
import { hasLogIds } from './log/log-id.ts';
import type { RareWarnings } from './rare-warnings.ts';
import type { Services } from './services.ts';
import { Streams } from './streams/streams.ts';
import { suspensionOf } from './suspension.ts';
import { inTime, retryPauseMs, type Changes } from './waiting.ts';
import { lookupsOf } from './operators/lookups.ts';
import { serverCodeOf } from './server-code/server-code.ts';

const SERVER_ID_LENGTH = 11;
const START_RETRY_MS_MAX = 1000;
const FAILURES_BEFORE_WARNING = 8;
/** How long a server that stops tries to tell the others that its members are gone. */
const FAREWELL_MS = 500;
/** How long it tries to note how far it has read. */
const LAST_NOTE_MS = 2000;

export function startRoomServer(given: RoomServerOptions): RoomServer {
  const labelled = labelledStoreOf(given, () => serving.then(() => services));
  // An app that an earlier version of this package has defined lacks the newer limits.
  const options = { ...given, app: { ...given.app, limits: limitsOf(given.app.limits) } };
  if (labelled) options.blobs = labelled;
  const { app, cluster, stores, peers, isAlone = false } = options;
  const { random } = cluster.host;
  const serverId = uuidToBase64(uuidFromBytes(random.bytes(16))).slice(0, SERVER_ID_LENGTH);
  const hasReaders = (): boolean => pages.hasReaders || streams.hasReaders;
  const { services, channel, shares } = createServices(options, serverId, {
    hasReaders,
    writerOf: (key) => pages.writerOf(key),
    whyClosed: (topic, room) => streams.whyClosed(topic, room),
    recheck(selection) {
      pages.recheck(selection);
      streams.recheck(selection);
      files?.recheck(selection);
    },
    onGap() {
      pages.disconnectAll('the server reads a log again');
      streams.forget();
    },
  });
  const { logs, presence, rechecks, serverWriter, warnings } = services;
  const files = services.files && new FileAccess(services, options.budgets);
  const listRooms = roomLister(services);
  const lookups = lookupsOf(services, listRooms);
  const desk = new QuestionDesk(channel, services, (it) => answer(pages, lookups, server, it));
  const handlers: Handlers = new Handlers(options, services, {
    room: (name) => server.room(name),
    ready: () => serving,
  });

  // `recheck` needs only the control topic, so it does not wait until the store is built.
  const topicsExist = whenTopicsExist(options, channel.changes, warnings);
  const serving = topicsExist.then(async (topics) => {
    await openParts(options, { services, channel, shares }, handlers, topics);
    desk.isReady = true;
    services.calls?.open();
  });
  // A server with peers needs no partition of its own to be ready.
  const ready = serving.then(() => (shares ? shares.whenCaughtUp() : logs.whenUpToDate()));
  // The host decides what a failed start means.
  ready.catch(() => {});
  if (services.files) serving.then(() => services.files!.collector.run()).catch(() => {});
  labelled?.open();
  const pages: Pages = new Pages(services, serverId, serving);
  const streams = new Streams(services, serving, options.budgets, peers?.forwardVisits);
  peers?.startRelay(pages, channel);

  const isStandalone = isAlone || options.localBroker?.isStandalone === true;
  const readiness = new Readiness(services, isStandalone ? undefined : channel);

  const recheck = async (selection: RecheckOptions, isOfBridge = true): Promise<void> => {
    const checked = checkedSelection(selection);
    await topicsExist;
    await rechecks.announce(checked, isOfBridge);
  };
  const bridges = bridgesOf(services, { serving, recheck, hasReaders });

  const close = async (): Promise<void> => {
    if (shares) await shares.handOver();
    pages.close();
    streams.close();
    if (files) await files.close();
    const lastCalls = handlers.close();
    if (lastCalls !== undefined) await lastCalls;
    if (services.files) await services.files.claim.release();
    await leaveOthers(services, channel);
    shares?.close();
    channel.close();
    presence.close();
    for (const part of [services.holds, services.storeWaits, services.followedRows]) part.close();
    serverWriter.close();
    const stopped = logs.close();
    cluster.close();
    await ready.catch(() => {});
    await Promise.all([stores.close(), stopped]);
  };
  const measured = [handlers, bridges, shares, files];
  let closing: Promise<void> | undefined;
  const server: RoomServer = {
    app,
    ready,
    serving,
    hasTopics: topicsExist,
    streams,
    files,
    accept: (...page) => void pages.accept(...page),
    acceptPeer: (connection) => (shares ? shares.links.accept(connection) : connection.destroy()),
    sendAway: (isLeaving) => pages.sendAway(isLeaving),
    suspension: suspensionOf(pages, handlers, channel.changes),
    ...serverCodeOf(services, { serving, listRooms, recheck, handlers }),
    ...spaceOf(services, topicsExist),
    nextFileSweepMs: () => services.files?.collector.nextSweepMs,
    inspect: inspectorOf(pages, serving),
    bridgePort: () => bridges.port,
    metrics: () => roomMetrics(pages).concat(measured.flatMap((it) => it?.metrics() ?? [])),
    async writeProblems() {
      if (closing !== undefined) return ['the rooms are stopping'];
      if (shares?.failure !== undefined) return [shares.failure];
      if (!desk.isReady) return ['the rooms are starting'];
      return [...(shares?.problems() ?? []), ...(await readiness.problems())];
    },
    close: () => (closing ??= close()),
  };
  return server;
}

async function openParts(
  options: RoomServerOptions,
  { services, channel, shares }: ReturnType<typeof createServices>,
  handlers: Handlers,
  topics: readonly TopicFacts[],
): Promise<void> {
  const { app, logs } = services;
  void channel.run(() => createControlTopic(options));
  const first = options.isAlone ? 0 : channel.send();
  const state = topics.find(({ name }) => name === stateTopicOf(app.name))!;
  const own = topics.filter(({ name }) => app.topics.has(name));
  await logs.open(state, own);
  if (services.others) await services.others.list.open();
  services.formerIndexes.open();
  await services.followedRows.open();
  if (shares) await shares.open(topics.find(({ name }) => name === sharesTopicOf(app.name))!);
  await handlers.open();
  await channel.changes.until(() => channel.confirmed.number >= first);
  if (services.followedRows.mayExist || hasLogIds(logs)) await services.holds.open();
}

function spaceOf(
  services: Services,
  topicsExist: Promise<readonly TopicFacts[]>,
): Pick<RoomServer, 'isStateFull' | 'makeSpace'> {
  const { app, logs } = services;
  const hasRooms = ({ name }: TopicFacts): boolean =>
    app.topics.has(name) || name === stateTopicOf(app.name);
  return {
    isStateFull: () => logs.isStateFull,
    makeSpace: async (room) =>
      makeSpaceForState(services, (await topicsExist).filter(hasRooms), room),
  };
}

async function leaveOthers(
  { others, calls, presence, logs, clock }: Services,
  channel: ControlChannel,
): Promise<void> {
  const noting = logs.noteWatches();
  if (noting !== undefined) await inTime(clock, LAST_NOTE_MS, noting).catch(() => {});
  if (others) await others.list.leave();
  calls?.close();
  others?.rollCall.close();
  if (!presence.hasPeers) return;
  const last = channel.send();
  await channel.changes.until(() => channel.confirmed.number >= last, FAREWELL_MS);
}

async function whenTopicsExist(
  options: RoomServerOptions,
  changes: Changes,
  warnings: RareWarnings,
): Promise<readonly TopicFacts[]> {
  for (let failures = 1; ; failures++) {
    try {
      return await createTopics(options, options.peers !== undefined);
    } catch (error) {
      if (error instanceof RoomsConfigError || error instanceof AuthenticationFailed) throw error;
      await changes.pause(retryPauseMs(options.cluster.host.random, failures, START_RETRY_MS_MAX));
      if (failures >= FAILURES_BEFORE_WARNING)
        warnings.warn('rooms wait for the cluster', { error });
    }
  }
}

/** A misspelt field or a numeric id would match nobody, and leave the right in force. */
function checkedSelection(selection: RecheckOptions): RecheckOptions {
  checkOptions('recheck', selection, RECHECK_OPTIONS);
  const isValid =
    typeof selection === 'object' &&
    Object.values(selection).every(
      (value) => value === undefined || (typeof value === 'string' && value.length <= 255),
    );
  if (!isValid)
    throw new RangeError(
      'recheck takes { user, room }: the id of a user and the name of a room, as strings',
    );
  return { ...selection };
}
