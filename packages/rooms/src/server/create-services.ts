/** Creates what the pages and the streams of a room server share. */
import { slipsOfIndexes } from '../app/check-indexes.ts';
import type { App } from '../app/rules.ts';
import { storingTopicOf, tablesOf } from '../app/tables.ts';
import { splitName } from '../queries/tables.ts';
import { readViewedSchemas } from './admission/schema-fields.ts';
import type { RecheckOptions, RoomServerOptions } from './api.ts';
import { StoreWaits } from './log/store-waits.ts';
import { createFiles } from './files/create-files.ts';
import { RoomsConfigError, controlTopicOf } from './log/create-topics.ts';
import { FollowedRows } from './log/followed-databases.ts';
import { FormerIndexes } from './log/former-indexes.ts';
import { ErasureRollCall, type RollCallParts } from './log/erasure-roll-call.ts';
import { ReadFence } from './log/read-fence.ts';
import { ServerList, type ServerListParts } from './log/server-list.ts';
import { LeaderWatch } from './log/leader-watch.ts';
import { OtherTopics } from './log/other-topics.ts';
import { PartitionClient } from './log/partition-client.ts';
import { RoomLogs } from './log/room-logs.ts';
import { Counters } from './monitoring/counters.ts';
import { Refusals } from './monitoring/refusals.ts';
import { pageLimitsOf } from './connections/page-ledger.ts';
import type { Services } from './services.ts';
import type { ServerShares } from './peers/shares/server-shares.ts';
import { ControlChannel } from './log/control-channel.ts';
import { Presence } from './presence/presence.ts';
import { Holds } from './rechecks/holds.ts';
import { LeasedRechecks, localRechecks } from './rechecks/rechecks.ts';
import { RightOfWay } from './log/writes/right-of-way.ts';
import { RareWarnings } from './rare-warnings.ts';
import { Accounts } from './users/accounts.ts';
import { Quotas, hasQuotas } from './users/quotas.ts';
import { RuleCalls } from './users/rule-calls.ts';
import { createServerGuard } from './users/server-guard.ts';
import { ServerWriter } from './log/writes/server-writer.ts';
import { WorkBudget } from './work-budget.ts';
import type { Writer } from './log/writes/write.ts';

/** The pages and the streams, which are created afterwards. */
export interface Entrances extends Pick<Services, 'whyClosed'> {
  hasReaders(): boolean;
  writerOf(key: string): Writer | undefined;
  recheck(selection: RecheckOptions): void;
  /** They have missed records, or have seen some that the log does not have any more. */
  onGap(): void;
}

export function createServices(
  options: RoomServerOptions,
  serverId: string,
  { whyClosed, hasReaders, writerOf, recheck, onGap }: Entrances,
): {
  readonly services: Services;
  readonly channel: ControlChannel;
  readonly shares: ServerShares | undefined;
} {
  const { app, cluster, localBroker, stores, logger, budgets, isAlone = false } = options;
  const { clock, random } = cluster.host;
  if (app.hasFiles && options.blobs === undefined)
    throw new RoomsConfigError(
      'the app has topics with `files`, but this server has no store for their bytes: pass `blobs`',
    );
  const described = [...app.topics.values(), ...(app.tables?.values() ?? [])];
  for (const { message, ...fields } of described.flatMap(slipsOfIndexes))
    logger.warn(message, fields);
  const viewed = new Set(Object.values(app.viewed ?? {}).flat());
  readViewedSchemas(app);
  const warnings = new RareWarnings(logger, clock);
  const counters = new Counters(app.topics.keys(), clock);
  const brokers = {
    leaders: new LeaderWatch(cluster),
    localBroker,
    commitBudget: new WorkBudget(clock),
  };
  const control = new PartitionClient(brokers, controlTopicOf(app.name), 0);
  const channel = new ControlChannel(serverId, control, warnings);
  const holds = new Holds({
    ...{ clock, warnings, recheck },
    logs: () => logs,
    topics: [...app.topics.keys()],
    isFollowed: (source) => services.followedRows.mayFollow(source),
    channel: isAlone ? undefined : channel,
  });
  const rechecks = isAlone ? localRechecks(recheck) : new LeasedRechecks(channel, clock, recheck);
  const isSharing = options.peers !== undefined;
  const presence = new Presence(channel, { clock, warnings, rechecks, isSharing });
  const heardIds = (): readonly string[] => presence.peerIds;
  const serverWriter = new ServerWriter(serverId, clock, budgets?.serverWriteBytes);
  const needsQuotas = hasQuotas(app) || app.hasFiles;
  const logs: RoomLogs = new RoomLogs({
    ...{ brokers, stores, budgets, logger, warnings, writerOf, serverWriter },
    counters,
    isShared: isSharing,
    needsLandmarks: (name) => needsLandmarks(app, name),
    hasView: (name) => hasView(app, name),
    tablesOf: (name) =>
      (app.topics.has(name) ? [app.topics.get(name)!, ...tablesOf(app, name)] : []).map(
        (table) => ({ ...table, isViewed: viewed.has(table.name) }),
      ),
    beforeDelivery: () => (hasReaders() ? rechecks.beforeDelivery() : undefined),
    mayDeliver: () => !hasReaders() || rechecks.mayDeliver(),
    onGap() {
      quotas?.doubtAll();
      if (services.followedRows.mayExist) holds.reopen();
      onGap();
    },
    hasQuotas: hasQuotas(app),
    unusedFileMs: app.hasFiles ? app.limits.unusedFileMs : undefined,
    onSized: needsQuotas ? (record, hasRows) => quotas!.applied(record, hasRows) : undefined,
    rightOfWay: new RightOfWay(channel, clock, heardIds),
  });
  const otherTopics = new OtherTopics(app, cluster, logs);
  const common = { app, serverId, cluster, clock, random, logger, warnings, logs, otherTopics };
  const ofOthers = { ...common, stores, channel, heardIds };
  const { shares, calls } = options.peers?.createPeers(ofOthers) ?? {};
  const quotas = needsQuotas ? new Quotas({ app, logs, shares, calls }, clock) : undefined;
  const services: Services = {
    ...common,
    ...{ presence, rechecks, holds, quotas, whyClosed },
    whyFull: options.whyFull && refusalWhenFull(options.whyFull, warnings),
    handledTopics: new Set(app.handlers?.map(({ topic }) => storingTopicOf(topic).name)),
    followedRows: new FollowedRows({ logs, clock, warnings }),
    formerIndexes: new FormerIndexes(described, { ...ofOthers, serverId: isAlone ? '' : serverId }),
    shares,
    calls,
    others: isAlone ? undefined : othersOf(options, { ...ofOthers, shares }),
    storeWaits: new StoreWaits({ stores, clock, warnings, shares }),
    counters,
    refusals: new Refusals(counters, clock, logger),
    explainUnmatched: options.explainUnmatched,
    copiesAside: options.copiesAside,
    copiesAtBrokers: options.copiesAtBrokers,
    pageLimits: pageLimitsOf(app.limits, options.unansweredBytes),
    serverWriter,
    accounts: new Accounts(app.limits, clock),
    ruleCalls: new RuleCalls(app.limits, clock, counters),
    refusalGuard: createServerGuard(
      clock,
      logger,
      options.createAsyncContext?.(),
      app.limits.ruleTimeoutMs,
    ),
  };
  if (app.hasFiles) Object.assign(services, { files: createFiles(services, options, channel) });
  return { services, channel, shares };
}

const hasView = ({ viewed = {} }: App, topic: string): boolean =>
  Object.values(viewed).some((all) => all.some((it) => splitName(it)[0] === topic));

function needsLandmarks(app: App, topic: string): boolean {
  // An app that an earlier version of this package has defined does not say what pages may write.
  const { topics, writtenTopics = topics, mutatedTopics } = app;
  return writtenTopics.has(topic) || !!mutatedTopics?.has(topic) || hasView(app, topic);
}

function othersOf(
  { place: given, localBroker }: RoomServerOptions,
  parts: Omit<ServerListParts & RollCallParts, 'place' | 'isSharing'> & Pick<Services, 'shares'>,
): Services['others'] {
  const { serverId, channel, clock, shares } = parts;
  const place = given ?? { name: serverId };
  const list = new ServerList({ ...parts, place: localBroker?.isStandalone ? undefined : place });
  const isSharing = shares !== undefined;
  const rollCall = new ErasureRollCall({ ...parts, isSharing }, shares?.address ?? place.name);
  return { list, rollCall, fence: new ReadFence(channel, clock, list) };
}

function refusalWhenFull(
  whyFull: () => string | undefined,
  warnings: RareWarnings,
): Services['whyFull'] {
  return () => {
    const reason = whyFull();
    if (reason === undefined) return undefined;
    warnings.warn(`writes to rooms are refused: ${reason}`, {});
    return { errorName: 'QuotaExceeded', reason };
  };
}
