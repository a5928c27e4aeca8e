/** Answers ZooKeeper's four-letter words, such as `ruok` and `mntr`, in the formats that monitoring tools parse. */
import { serverLines } from '../leader/system-nodes.ts';
import { toClient } from '../paths.ts';
import type { ClientConnection } from '../server/client-connection.ts';
import type { ServerParts } from '../server/server-parts.ts';

export interface Monitored {
  readonly parts: ServerParts;
  readonly connections: ReadonlySet<ClientConnection>;
  readonly startedAtMs: number;
}

/** Clients read the version to learn which requests they may send. Their parsers need a date, which has no meaning. */
const VERSION = '3.9.0-odradek, built on 01/01/1970 00:00 UTC';
const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n';

const hex = (value: number): string => `0x${value.toString(16)}`;
const text = (lines: readonly string[]): string => `${lines.join('\n')}\n`;

/** Undefined while this node knows no leader. */
function modeOf({ quorum, nodeId, addresses }: ServerParts): string | undefined {
  const { leaderId, voters } = quorum.snapshot;
  if (leaderId === nodeId && !quorum.acceptsProposals) return undefined;
  if (leaderId === nodeId) return addresses === undefined ? 'standalone' : 'leader';
  if (leaderId === null) return undefined;
  return voters.some((id) => id === nodeId) ? 'follower' : 'observer';
}

const summary = ({ parts, connections }: Monitored): readonly string[] => {
  const { min, average, max } = parts.traffic.latency;
  return [
    `Latency min/avg/max: ${min}/${average}/${max}`,
    `Received: ${parts.traffic.received}`,
    `Sent: ${parts.traffic.sent}`,
    `Connections: ${connections.size}`,
    `Outstanding: ${parts.outstanding.requests}`,
    `Zxid: ${hex(parts.quorum.appliedOffset - 1)}`,
    `Mode: ${modeOf(parts)}`,
    `Node count: ${parts.quotas.whole.used.nodes}`,
  ];
};

const clients = ({ connections }: Monitored, hasSessions: boolean): readonly string[] =>
  Array.from(connections, ({ remoteAddress, session, counts }) => {
    const traffic = `queued=${session?.queue.length ?? 0},recved=${counts.received},sent=${counts.sent}`;
    const about =
      hasSessions && session ? `,sid=${hex(session.sessionId)},to=${session.timeoutMs}` : '';
    return ` /${remoteAddress}[${session === undefined ? 0 : 1}](${traffic}${about})`;
  });

function metrics({ parts, connections, startedAtMs }: Monitored): string {
  const { traffic, quotas, quorum, clock, nodeId } = parts;
  const { min, average, max } = traffic.latency;
  const described = quorum.describe();
  const followers = described?.voters.filter((it) => it.id !== nodeId) ?? [];
  const values = {
    version: VERSION,
    server_state: modeOf(parts),
    avg_latency: average,
    max_latency: max,
    min_latency: min,
    packets_received: traffic.received,
    packets_sent: traffic.sent,
    num_alive_connections: connections.size,
    outstanding_requests: parts.outstanding.requests,
    znode_count: quotas.whole.used.nodes,
    watch_count: parts.watches.count,
    ephemerals_count: quotas.ephemeralCount,
    approximate_data_size: quotas.whole.used.bytes,
    global_sessions: quorum.tree.sessionCount,
    quorum_size: quorum.snapshot.voters.length,
    uptime: Math.round(clock.monotonicMs() - startedAtMs),
    ...(followers.length > 0 && {
      followers: followers.length,
      synced_followers: followers.filter(
        (it) => clock.wallTimeMs() - it.lastCaughtUpTimestampMs < SYNCED_MS,
      ).length,
    }),
  };
  return text(Object.entries(values).map(([name, value]) => `zk_${name}\t${value}`));
}

/** A follower counts as synced if it had the leader's whole log within this time. */
const SYNCED_MS = 5000;

const configuration = ({ parts: { settings, nodeId, quorum } }: Monitored): string =>
  text([
    `maxClientCnxns=${settings.connectionsPerHostMax}`,
    `minSessionTimeout=${settings.sessionTimeoutMsMin}`,
    `maxSessionTimeout=${settings.sessionTimeoutMsMax}`,
    `serverId=${nodeId}`,
    'membership: ',
    ...serverLines(quorum.tree),
  ]);

function ephemerals({
  parts: {
    quorum: { tree },
  },
}: Monitored): string {
  const owners = tree.sessions().filter(({ id }) => tree.ephemeralsOf(id).length > 0);
  const paths = owners.flatMap(({ id }) => [
    `${hex(id)}:`,
    ...tree.ephemeralsOf(id).map((it) => `\t${toClient(it)}`),
  ]);
  return text(['ephemeral nodes dump:', `Sessions with Ephemerals (${owners.length}):`, ...paths]);
}

const WORDS: Readonly<Record<string, (server: Monitored) => string>> = {
  ruok: () => 'imok',
  isro: () => 'rw',
  envi: () => text(['Environment:', `zookeeper.version=${VERSION}`]),
  srvr: (server) => text([`Zookeeper version: ${VERSION}`, ...summary(server)]),
  stat: (server) =>
    text([
      `Zookeeper version: ${VERSION}`,
      'Clients:',
      ...clients(server, false),
      '',
      ...summary(server),
    ]),
  cons: (server) => text([...clients(server, true), '']),
  mntr: metrics,
  conf: configuration,
  dump: ephemerals,
  wchs: ({ parts: { watches } }) =>
    text([
      `${watches.byWatcher.size} connections watching ${watches.byPath.size} paths`,
      `Total watches:${watches.count}`,
    ]),
  wchc: ({ parts: { watches } }) =>
    text(
      [...watches.byWatcher].flatMap(([{ sessionId }, paths]) => [
        hex(sessionId),
        ...Array.from(paths, (it) => `\t${it}`),
      ]),
    ),
  wchp: ({ parts: { watches } }) =>
    text(
      [...watches.byPath].flatMap(([path, watchers]) => [
        path,
        ...Array.from(watchers.keys(), (it) => `\t${hex(it.sessionId)}`),
      ]),
    ),
  srst: ({ parts }) => {
    parts.traffic.reset();
    return 'Server stats reset.\n';
  },
  crst: ({ connections }) => {
    for (const { counts } of connections) counts.received = counts.sent = 0;
    return 'Connection stats reset.\n';
  },
};

export function answerWord(word: string, server: Monitored): string {
  const allowed = server.parts.settings.fourLetterWords;
  const answer = WORDS[word];
  if (answer === undefined)
    return `${word} is not supported. The words are: ${Object.keys(WORDS).join(', ')}.\n`;
  if (!allowed.includes(word) && !allowed.includes('*'))
    return `${word} is not executed because it is not in the whitelist. Add it to zookeeper.four.letter.words.\n`;
  const needsLeader = word !== 'ruok' && word !== 'envi';
  return needsLeader && modeOf(server.parts) === undefined ? NOT_SERVING : answer(server);
}
