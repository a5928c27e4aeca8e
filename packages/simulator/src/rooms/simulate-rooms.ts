/**
 * One simulation of rooms: brokers, room servers and five devices, while all of them fail, and while users
 * lose and regain their rights. docs/internals/simulator.md lists the rules that it checks.
 */
import type { FaultKind } from '../faults/fault-kinds.ts';
import { SeededRandom } from '../seeded-random.ts';
import { describeError, startClient } from '../workload/client-host.ts';
import { Chat, ROOMS, SHARED, USERS } from './chat.ts';
import { Deploys } from './deploys.ts';
import { Device } from './device.ts';
import { differencesOf, problemsOfLog, readAll, readLog } from './final-check.ts';
import { RoomsWorld, type RoomsWorldOptions } from './rooms-world.ts';
import { BOARD, problemOfTickets, tickets, ticketsIn, type Tickets } from './voter.ts';

const OF_CLUSTER: readonly FaultKind[] = [
  ...(['kill', 'powerCut', 'powerCutAll', 'stopInOrder', 'pause', 'slowDisk', 'fullDisk'] as const),
  ...(['partition', 'oneWay', 'flapping', 'slowLink', 'lossyLink', 'reset'] as const),
];
const OF_CLIENTS: readonly FaultKind[] = [
  'clientKill',
  'clientPause',
  'oneWay',
  'slowLink',
  'reset',
];
const BAN_INTERVAL_MS = 3000;
/** A server that is killed does not answer. */
const RECHECK_TIMEOUT_MS = 5000;

/** Where the room servers run. Those in brokers use the partitions that they lead directly. */
export const LAYOUTS = {
  gateways: { brokers: 3, servers: 3 },
  'three brokers and a gateway': { brokers: 3, inBrokers: true, servers: 1 },
  'one broker and a gateway': { brokers: 1, inBrokers: true, servers: 1 },
} as const;

export interface RoomsResult {
  readonly violation: string | undefined;
  readonly hash: string;
  readonly counts: Readonly<
    Record<
      | 'written'
      | 'refused'
      | 'rowChanges'
      | 'bans'
      | 'faults'
      | 'directTerms'
      | 'likes'
      | 'drawn'
      | 'replaced',
      number
    >
  >;
}

export type RoomsSimulationOptions = Pick<RoomsWorldOptions, 'seed' | 'jobs' | 'print'> & {
  readonly seconds: number;
  readonly layout: keyof typeof LAYOUTS;
  /** Whether the app goes through its three versions, with a rollback. */
  readonly hasDeploys?: boolean;
  /** Whether the devices also call mutations, in a room of their own. */
  readonly hasMutations?: boolean;
};

export function simulateRooms(options: RoomsSimulationOptions): Promise<RoomsResult> {
  return new RoomsSimulation(options).run(options.seconds);
}

class RoomsSimulation {
  readonly #world: RoomsWorld;
  readonly #chat: Chat;
  readonly #devices: readonly Device[];
  readonly #random: SeededRandom;
  readonly #counts = {
    written: 0,
    refused: 0,
    rowChanges: 0,
    bans: 0,
    faults: 0,
    directTerms: 0,
    likes: 0,
    drawn: 0,
    replaced: 0,
  };
  readonly #deploys: Deploys | undefined;
  #hasFaults = true;

  constructor(options: RoomsSimulationOptions) {
    this.#random = new SeededRandom(options.seed, 'rooms');
    this.#chat = new Chat(
      () => this.#world.scheduler,
      new SeededRandom(options.seed, 'rules'),
      options.hasMutations,
    );
    this.#world = new RoomsWorld({ ...options, app: this.#chat.app, ...LAYOUTS[options.layout] });
    this.#devices = [...USERS, USERS[0]].map(
      (user, index) => new Device(this.#world, this.#chat, `d${index + 1}`, user),
    );
    if (options.hasDeploys) this.#deploys = new Deploys(this.#world, this.#chat, this.#devices);
  }

  async run(seconds: number): Promise<RoomsResult> {
    const world = this.#world;
    try {
      await world.start();
      for (const room of ROOMS)
        await world.result(
          world.servers[0]!.server!.room(room).publish(this.#chat.release.tasks, {
            key: SHARED,
            value: {},
          }),
        );
      await this.#runWithFaults(seconds);
      if (world.violation === undefined) await this.#check();
    } catch (error) {
      world.violate(describeError(error));
    }
    return { violation: world.violation, hash: world.trace.hash, counts: this.#counts };
  }

  async #runWithFaults(seconds: number): Promise<void> {
    const world = this.#world;
    const { brokers, servers, gateways } = world;
    const injectors = [
      world.injector('cluster', { kinds: OF_CLUSTER }, [], [...brokers, ...gateways]),
      world.injector('servers', { kinds: OF_CLIENTS }, gateways, [...brokers, ...gateways]),
      world.injector('devices', { kinds: OF_CLIENTS }, this.#devices, [
        ...servers,
        ...this.#devices,
      ]),
    ];
    for (const each of [...this.#devices, ...injectors]) each.start();
    const bans = Promise.all([
      this.#banAndReadmit(USERS.slice(0, 2)),
      this.#banAndReadmit(USERS.slice(2)),
    ]);
    for (let second = 0; second < seconds && world.violation === undefined; second++) {
      await world.wait(1000);
      this.#deploys?.advance(second / seconds);
      for (const broker of world.brokers)
        if (broker.state === 'down' && broker.failure !== undefined) broker.start();
      for (const { process, store } of gateways)
        if (process === undefined && this.#random.happens(0.3)) store.lose();
    }
    [this.#hasFaults, this.#chat.areRulesFailing] = [false, false];
    for (const injector of injectors) injector.stop();
    for (const device of this.#devices) device.isWriting = false;
    this.#counts.faults = injectors
      .flatMap(({ counts }) => [...counts.values()])
      .reduce((sum, count) => sum + count, 0);
    let areReadmitted = false;
    void bans.then(() => (areReadmitted = true));
    await world.reach(() => (areReadmitted ? undefined : 'a recheck does not end'));
  }

  async #check(): Promise<void> {
    const world = this.#world;
    const devices = this.#devices;
    let flushed = 0;
    await this.#deploys?.complete();
    await world.reach(() => devices.find(({ front }) => front === undefined)?.machine);
    for (const { front } of devices) void front!.flush().then(() => flushed++);
    await world.reach(() =>
      flushed === devices.length
        ? undefined
        : `writes wait: ${JSON.stringify(devices.map(({ front }) => front!.getSnapshot()))}`,
    );
    // A batch of a server that was given up may still be on its way.
    await world.wait(30_000);
    const log = await world.result(
      readLog(startClient(world.environment, 'reader', 'reader').cluster, this.#chat.release),
    );
    for (const problem of problemsOfLog(log, devices)) world.violate(problem);
    await world.reach(() => devices.flatMap((device) => [...differencesOf(log, device)])[0]);
    if (this.#chat.hasMutations) await this.#checkMutations();
    for (const { directTerms } of world.servers) this.#counts.directTerms += directTerms;
    this.#counts.written = log.said.length;
    this.#counts.likes = log.likes.length;
    this.#counts.replaced = this.#deploys?.replaced ?? 0;
    this.#counts.rowChanges = log.rows.length;
    this.#counts.refused = devices.reduce((sum, { refused }) => sum + refused.size, 0);
  }

  async #checkMutations(): Promise<void> {
    const world = this.#world;
    const { cluster } = startClient(world.environment, 'reader', 'reader of tickets');
    const rows = await world.result(readAll<{ n: number }>(cluster, tickets.name));
    const stored: Tickets = new Map(rows.map(({ key, value }) => [key!, value.n]));
    const problem = problemOfTickets(stored);
    if (problem !== undefined) world.violate(`the log has ${problem}`);
    const textOf = (all: Tickets): string => String([...all].sort());
    for (const { voter, front, machine } of this.#devices) {
      voter!.check(stored);
      this.#counts.drawn += voter!.drawn.size;
      const copy = front!.room(BOARD).rows(tickets);
      await world.reach(() =>
        textOf(ticketsIn(copy)) === textOf(stored) ? undefined : `the board of ${machine} differs`,
      );
    }
  }

  async #banAndReadmit(users: readonly string[]): Promise<void> {
    const { scheduler } = this.#world;
    const { banned } = this.#chat;
    const random = this.#random;
    while (this.#hasFaults) {
      await scheduler.sleep(random.waitAround(BAN_INTERVAL_MS));
      const [user, room] = [random.pick(users), random.pick(ROOMS)];
      banned.set(`${user} ${room}`, Infinity);
      await this.#recheck(random.pick([{ user }, { room }, { user, room }]));
      banned.set(`${user} ${room}`, scheduler.nowMs);
      this.#counts.bans++;
      await scheduler.sleep(random.waitAround(BAN_INTERVAL_MS));
      banned.delete(`${user} ${room}`);
      await this.#recheck({ user, room });
    }
  }

  async #recheck(selection: { readonly user?: string; readonly room?: string }): Promise<void> {
    const { scheduler, servers } = this.#world;
    for (let isDone = false; !isDone;) {
      const { server, process } = this.#random.pick(servers);
      const asked =
        server === undefined || process!.isPaused
          ? []
          : [
              server.recheck(selection).then(
                () => true,
                () => false,
              ),
            ];
      isDone = await Promise.race([
        ...asked,
        scheduler.sleep(RECHECK_TIMEOUT_MS).then(() => false),
      ]);
    }
  }
}
