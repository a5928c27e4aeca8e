/** Takes the simulated app through its versions. Servers and devices are replaced one by one, so versions overlap. */
import { SeededRandom } from '../seeded-random.ts';
import type { Chat } from './chat.ts';
import type { Device } from './device.ts';
import type { Version } from './releases.ts';
import type { RoomsWorld } from './rooms-world.ts';
import type { ServerNode } from './server-node.ts';

/** Each has an equal share of the run. */
const STORY: readonly Version[] = [1, 2, 3, 2, 3];
/** Of each server and device that has another version, each second. */
const CHANCE_OF_SERVER = 0.25;
const CHANCE_OF_DEVICE = 0.15;

export class Deploys {
  /** How many servers and devices were restarted with another version. */
  replaced = 0;
  readonly #world: RoomsWorld;
  readonly #chat: Chat;
  readonly #devices: readonly Device[];
  readonly #random: SeededRandom;

  constructor(world: RoomsWorld, chat: Chat, devices: readonly Device[]) {
    this.#world = world;
    this.#chat = chat;
    this.#devices = devices;
    this.#random = new SeededRandom(world.environment.seed, 'deploys');
  }

  /** `progress` is from 0 to less than 1. */
  advance(progress: number): void {
    const version = STORY[Math.floor(progress * STORY.length)]!;
    if (version !== this.#chat.release.version) {
      this.#world.trace.milestone('deploys', `version ${version}`);
      this.#chat.deploy(version);
      for (const server of this.#world.servers) server.app = this.#chat.app;
    }
    const server = this.#oldServers().find(() => this.#random.happens(CHANCE_OF_SERVER));
    if (server !== undefined) this.#replace(server);
    // The last device changes only when a fault ends it, or at the end.
    for (const device of this.#oldDevices())
      if (device !== this.#devices.at(-1) && this.#random.happens(CHANCE_OF_DEVICE))
        this.#restart(device);
  }

  /** Resolves when all have the last version. */
  async complete(): Promise<void> {
    const world = this.#world;
    await world.reach(() => world.servers.find(({ isReady }) => !isReady)?.machine);
    for (const server of this.#oldServers()) {
      this.#replace(server);
      await world.reach(() => (server.isReady ? undefined : server.machine));
    }
    for (const device of this.#oldDevices()) this.#restart(device);
  }

  #oldServers(): ServerNode[] {
    return this.#world.servers.filter(
      ({ process, server }) =>
        process?.isPaused === false && server!.app.topics !== this.#chat.app.topics,
    );
  }

  #oldDevices(): Device[] {
    return this.#devices.filter(
      ({ process, release }) => process?.isPaused === false && release !== this.#chat.release,
    );
  }

  #replace(server: ServerNode): void {
    this.#restart(this.#world.brokers.find(({ machine }) => machine === server.machine) ?? server);
  }

  #restart(node: { kill(): void; start(): void }): void {
    this.replaced++;
    node.kill();
    node.start();
  }
}
