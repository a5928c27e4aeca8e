/** The product and the model side by side. */
import { Bus } from '@odradek/client';
import type { ServerRoom } from '@odradek/rooms';
import type { RoomServer } from '@odradek/rooms/server';
import { hostJobs } from '@odradek/simulator/testing';
import { RoomsWorld, startClient, type SeededRandom } from '@odradek/simulator/testing/rooms';
import { controlTopicOf } from '../../../../packages/rooms/src/operator/apps.ts';
import { LAYOUTS, stopBroker } from '../site.ts';
import { ROOM, appOf, topicOf, type Staff } from './app.ts';
import { FIRST_RELEASE } from './changes.ts';
import { Device, type EarlierClient } from './device.ts';
import { secretsIn, seenBy, type Person, type Release, type Row, type Value } from './model.ts';

/** With it, reading a room again for one user takes longer than a page waits for a new answer. */
const SLOW_SCANS = { connection: { scannedRowsPerSecond: 40 } };
/** A burst of rechecks does not fit into one record of this size. */
const SMALL_RECORD_BYTES = '2000';

export class Site {
  readonly world: RoomsWorld;
  readonly devices: readonly Device[];
  readonly people: readonly Person[] = [
    { id: 'olga', role: 'office' },
    { id: 'sam', role: 'sales' },
    { id: 'sue', role: 'support' },
    { id: 'otto', role: 'sales' },
  ];
  readonly rows = new Map<string, Row>();
  /** By each secret text that a row has ever had, the id of its field. */
  readonly fieldIds = new Map<string, string>();
  /** All so far. After a rollback, the running one is not the last. */
  readonly releases: Release[] = [FIRST_RELEASE];
  release = FIRST_RELEASE;
  staff: Staff = topicOf(FIRST_RELEASE);
  readonly #limits: object;
  readonly #hasSmallRecords: boolean;

  /** The last user has the earlier client, if there is one. */
  constructor(seed: number, random: SeededRandom, earlier: EarlierClient | undefined) {
    this.#limits = random.happens(0.3) ? SLOW_SCANS : {};
    this.#hasSmallRecords = random.happens(0.5);
    this.world = new RoomsWorld({
      ...random.pick<{ servers: number }>(Object.values(LAYOUTS)),
      seed,
      app: appOf(this.release, this.people, this.#limits),
      jobs: hostJobs(),
      brokers: 1,
    });
    this.devices = this.people.map((person, at) => {
      const device = new Device(this.world, person, person.id === 'otto' ? earlier : undefined);
      device.page.server = at % this.world.servers.length;
      return device;
    });
  }

  get server(): RoomServer {
    return this.world.servers[0]!.server!;
  }

  get room(): ServerRoom {
    return this.server.room(ROOM);
  }

  async start(): Promise<void> {
    const { world } = this;
    await world.start();
    if (!this.#hasSmallRecords) return;
    const { admin } = new Bus(startClient(world.environment, 'operator', 'operator').cluster);
    const topic = controlTopicOf(world.servers[0]!.app.name);
    await world.result(admin.alterConfig({ topic }, { 'max.message.bytes': SMALL_RECORD_BYTES }));
  }

  async deploy(release: Release): Promise<void> {
    const { world } = this;
    await world.result(Promise.all(world.servers.map(({ server }) => server?.close())));
    for (const gateway of world.gateways) gateway.kill();
    if (world.gateways.length === 0) await stopBroker(world);
    this.release = release;
    this.staff = topicOf(release);
    this.allowOnlyPresent();
    for (const node of world.servers) node.app = appOf(release, this.people, this.#limits);
    await world.start();
  }

  seenBy(person: Person): Map<string, Value> {
    return seenBy(person, this.release, this.rows);
  }

  secretsOf(person: Person): string[] {
    return secretsIn(JSON.stringify([...this.seenBy(person)]));
  }

  /** Call it after each change of the model's rows. */
  allowPresent(): void {
    for (const device of this.devices) device.allow(this.secretsOf(device.person));
  }

  /** Call it only while no frame is on its way. */
  allowOnlyPresent(): void {
    for (const device of this.devices) device.forbidTexts();
    this.allowPresent();
  }
}
