/**
 * A benchmark program that measures the client libraries of rooms, with many clients in one process. It takes a
 * `MembersTask` as its argument and prints a `MembersResult`, both in JSON.
 */
import { cpuMs, residentMiB } from './processes.ts';
import { roomName } from './room-app.ts';
import { libraryOf } from './room-clients.ts';
import type { RoomServerAddress } from './room-servers.ts';
import { inGroups, Traffic, type Message, type Shape } from './room-traffic.ts';
import { quantile } from './statistics.ts';

export interface MembersTask extends RoomServerAddress, Shape {
  readonly perSecond: number;
  readonly warmupMs: number;
  readonly windowMs: number;
}

/** CPU time and memory are those of this process. */
export type MembersResult = Readonly<
  Record<'p50Ms' | 'p99Ms' | 'deliveryCpuMicros' | 'clientKiB', number>
>;

const task = JSON.parse(process.argv[2]!) as MembersTask;
const { perSecond } = task;
const join = libraryOf(task);
const traffic = new Traffic(task);
let emptyMiB: number | undefined;
const members = await inGroups(task.clients, async (client) => {
  const member = await join(roomName(client % task.rooms), `user-${client}`, (message) =>
    traffic.received(client, message),
  );
  // By now the library is loaded.
  emptyMiB ??= residentMiB(process.pid);
  return member;
});
const clientKiB = ((residentMiB(process.pid)! - emptyMiB!) * 1024) / task.clients;

const publish = (client: number, message: Message): void =>
  void members[client]!(message).then(traffic.answered);
const publishFor = (durationMs: number): Promise<number[]> =>
  traffic.delaysOf({ perSecond, count: (perSecond * durationMs) / 1000, publish });

await publishFor(task.warmupMs);
const beforeMs = cpuMs(process.pid);
const delaysMs = await publishFor(task.windowMs);
const result: MembersResult = {
  deliveryCpuMicros: (1000 * (cpuMs(process.pid) - beforeMs)) / delaysMs.length,
  p50Ms: quantile(delaysMs, 0.5),
  p99Ms: quantile(delaysMs, 0.99),
  clientKiB,
};
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit(0));
