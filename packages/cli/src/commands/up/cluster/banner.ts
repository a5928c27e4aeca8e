/**
 * Builds the text that is printed when a development cluster has started. The text lists the address of each broker and
 * some commands to try.
 */
import { formatTable } from '../../../output/table.ts';
import type { World } from '../../../host/world.ts';

/** What `odradek up --json` prints for one broker (banner.ts). */
export interface StartedBroker {
  readonly nodeId: number;
  readonly kafka: string;
  readonly http: string;
  readonly websocket?: string;
  readonly rooms?: string;
  readonly zookeeper?: string;
  readonly data: string;
  readonly clusterId: string;
  readonly pid: number;
}

const REPLICAS_MAX = 3;

export function clusterBanner(
  started: readonly StartedBroker[],
  world: World,
  tookMs: number,
): string {
  const table = formatTable(
    ['BROKER', 'KAFKA', started[0]?.rooms === undefined ? 'CONSOLE' : 'ROOMS', 'DATA', 'PID'],
    started.map(({ nodeId, kafka, http, rooms, data, pid }) => [
      nodeId,
      kafka,
      rooms ?? http,
      data,
      pid,
    ]),
  );
  const brokers = started.map(({ kafka }) => kafka).join(',');
  const ensemble = started.flatMap(({ zookeeper }) => zookeeper ?? []).join(',');
  const places = ensemble === '' ? table : `${table}\nZooKeeper's clients connect to ${ensemble}\n`;
  const lines = [
    `npx odradek topic create orders -p 3 -r ${Math.min(REPLICAS_MAX, started.length)} -b ${brokers}`,
    `echo hello | kcat -b ${brokers} -P -t orders -X acks=all`,
    `npx odradek cluster -b ${brokers}`,
  ];
  return `\nodradek ${world.version}: ${started.length} brokers are up in ${Math.round(tookMs)} ms\n\n${indent(places)}\nTry:\n${indent(`${lines.join('\n')}\n`)}\n`;
}

/** The output of --json. */
export const describeCluster = (started: readonly StartedBroker[]): object => ({
  clusterId: started[0]?.clusterId,
  kafka: started.map(({ kafka }) => kafka).join(','),
  brokers: started,
  pid: process.pid,
});

const indent = (text: string): string => text.replace(/^(?=.)/gm, '  ');
