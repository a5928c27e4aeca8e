/**
 * Starts a mirror, which copies topics from a server to a broker in the browser. This module runs in the same web
 * worker as that broker, and is loaded only if the web page uses a mirror.
 */
import type { Broker } from '@odradek/broker';
import { Mirror } from '@odradek/broker/mirror';
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import type { ClusterOptions } from '@odradek/client';
import { ClusterSource } from '@odradek/client/mirror-source';
import type { Clock, TimerHandle } from '@odradek/ports';
import { createBrowserClientHost } from '../client-host.ts';
import { AuthenticatedCluster } from '../credentials/authenticated-cluster.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { parseUpstream } from '../bus/upstream-address.ts';
import { originStorage } from '../origin-storage.ts';
import type { Wishes } from './all-wishes.ts';
import { newMirrorsChannel } from './selection.ts';
import type { MirrorOptions } from './selection.ts';
import { unionOf } from './union.ts';
import type { Union } from './union.ts';

export interface StartedMirror {
  getSnapshot(): MirrorSnapshot;
}

/** The shortest time between two reports to the tabs. A busy mirror changes with every response. */
const REPORT_MS = 200;

/** Browsers have no event for the growth of the storage, so it is checked at this interval. */
const CHECK_MS = 5_000;
/** The mirror pauses when more than `USED_MAX` of the quota is in use, and continues below `USED_AGAIN_MAX`. */
const USED_MAX = 0.8;
const USED_AGAIN_MAX = 0.75;

/**
 * @param name - the name of the bus. Its tabs receive reports, and can accept another cluster for the mirror.
 * @param credentials - for a server that requires a login
 * @param wishes - what the tabs want in addition to `options.topics`
 */
export function startMirror(
  broker: Broker,
  name: string,
  options: MirrorOptions,
  credentials?: Credentials,
  wishes?: Wishes,
): StartedMirror {
  const { bootstrap, ...address } = parseUpstream(options.upstream);
  const host = createBrowserClientHost(address);
  const open =
    credentials && ((it: ClusterOptions) => new AuthenticatedCluster(host, { ...it, credentials }));
  const created = new BroadcastChannel(newMirrorsChannel(name));
  let wanted: () => Union;
  const mirror = broker.attach((services) => {
    wanted = () => wantedOf(options, wishes, services.image.topics.values());
    return new Mirror({
      services,
      source: new ClusterSource(host, { bootstrap }, open),
      ...wanted(),
      onCreated: (topic) => created.postMessage(topic),
    });
  });
  const unsubscribe = wishes?.subscribe(() => mirror.select(wanted()));
  const reports = new BroadcastChannel(`odradek/${name}/report`);
  let isOver = false;
  let isReporting = false;
  mirror.subscribe(() => {
    if (isReporting) return;
    isReporting = true;
    host.clock.setTimeout(() => {
      // Sending on a closed channel throws.
      if (isOver) return;
      isReporting = false;
      reports.postMessage({ type: 'mirror', mirror: mirror.getSnapshot() });
    }, REPORT_MS);
  });
  const unwatch = watchSpace(host.clock, (hasRoom) => mirror.setRoom(hasRoom));
  const outbox = new BroadcastChannel(`odradek/${name}/outbox`);
  outbox.addEventListener('message', ({ data }) => {
    if (data.type === 'resume' && data.acceptCluster === true) mirror.acceptCluster();
    if (data.type === 'topicFound') mirror.announce(data.topic);
  });
  const reachable = (): void => mirror.reachable();
  globalThis.addEventListener('online', reachable);
  const end = (): void => {
    isOver = true;
    unsubscribe?.();
    unwatch();
    globalThis.removeEventListener('online', reachable);
    outbox.close();
    created.close();
    reports.close();
  };
  broker.stopped.then(end, end);
  return mirror;
}

/** A tab of an earlier version does not say what it wants. While one is open, all existing copies are kept up to date. */
function wantedOf(
  own: MirrorOptions,
  wishes: Wishes | undefined,
  stored: Iterable<{ readonly name: string; readonly mirrorOf?: unknown }>,
): Union {
  const selections = [own, ...(wishes?.selections ?? [])];
  const union = unionOf(selections);
  if (wishes?.isIncomplete !== true) return union;
  const topics = [...stored].flatMap(({ name, mirrorOf }) =>
    mirrorOf === undefined || union.isWanted(name) ? [] : name,
  );
  return unionOf([...selections, { topics }]);
}

function watchSpace(clock: Clock, changed: (hasRoom: boolean) => void): () => void {
  let hadRoom = true;
  let timer: TimerHandle | undefined;
  let isOver = false;
  const look = async (): Promise<void> => {
    const { usage = 0, quota = Infinity } = await originStorage();
    const hasRoom = usage < quota * (hadRoom ? USED_MAX : USED_AGAIN_MAX);
    if (isOver) return;
    if (hasRoom !== hadRoom) changed(hasRoom);
    hadRoom = hasRoom;
    timer = clock.setTimeout(() => void look(), CHECK_MS);
  };
  void look();
  return () => {
    isOver = true;
    if (timer !== undefined) clock.clearTimeout(timer);
  };
}
