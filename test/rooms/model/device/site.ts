/** A server, one device with its tabs, and the history by which their renders are judged. */
import { readTopic } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import type { ServerRoom } from '@odradek/rooms';
import type { RoomServer } from '@odradek/rooms/server';
import { hostJobs } from '@odradek/simulator/testing';
import {
  RoomsWorld,
  backUp,
  startClient,
  type SeededRandom,
} from '@odradek/simulator/testing/rooms';
import { LAYOUTS, ROOM, appOf, type Layout } from './app.ts';
import { Device } from './device.ts';
import { History, type Change, type Job, type Question } from './history.ts';
import { Knowledge } from './judge.ts';
import { Tab, type Beginning } from './tab.ts';

/** A copy costs 8 KiB besides its rows. */
export const SMALL_BUDGET_BYTES = 50_000;

/**
 * From this seed on, a run is *rich*: it has lists, nested fields, merged ranges and refinements.ts. A lower seed keeps the
 * operations with which it has once found a bug. To add a feature, begin a further range above the seeds that are known by then.
 */
export const FIRST_RICH_SEED = 25_000_000;
/** From this seed on, a restore takes one second, so that no margin of time can hide a fault. */
const FIRST_QUICK_SEED = 40_000_000;

const DAY_MS = 86_400_000;
const CLOCKS_AHEAD_MS = [0, DAY_MS, 0, -DAY_MS];

type Described = ReturnType<typeof appOf>;

export class Site {
  readonly history = new History();
  readonly layout: Layout;
  readonly hasView: boolean;
  readonly isRich: boolean;
  readonly copyBytes: number | undefined;
  /** Whether the storage has a small budget, or gets full. */
  readonly mayEvict: boolean;
  readonly jobs: Described['jobs'];
  readonly move: Described['move'];
  readonly world: RoomsWorld;
  readonly device: Device;
  readonly tabs: Tab[] = [];
  /** What the tabs had shown when the storage last had the time to save it. */
  saved = new Knowledge();
  /** The device's writes since it was last online and at rest, and those that a restore may have made pending again. */
  changes: Change[] = [];
  /** The device's writes that the last backup may lack. */
  sinceBackup: Change[] = [];
  readonly asked: Question[] = [];
  readonly beginnings: Beginning[] = [];
  restore: (() => Promise<void>) | undefined;
  /** Set from a change of the leading tab until the next rest online. Open stores may then show more than the storage has. */
  mayBeAhead = false;
  /** How long the server is away for a restore. */
  readonly restoreMs: number;
  wasRestored = false;
  readonly ownVersions = new Set<number>();
  /** Set while the stores are compared with the present state. */
  isAtRest = false;
  /** The operations and the renders, for the report of a failure. */
  readonly lines: string[] = [];
  readonly counts: Record<string, number> = {};
  /** Renders wait here until the history has all that they may show. */
  readonly #verdicts: (() => void)[] = [];
  #log: { readonly cluster: ReturnType<typeof startClient>['cluster']; offset: number } | undefined;
  readonly #clock: Clock;
  #backedUpAtMs = 0;
  /** The restores that have lost a write which the device no longer keeps, because its row was deleted. */
  #lossyRestores = 0;
  /** Whether the last restore is not among these, although the device had written before it. */
  #hasResendableLoss = false;
  #lastVersion = 0;
  #tabCount = 0;

  constructor(seed: number, random: SeededRandom) {
    this.isRich = seed >= FIRST_RICH_SEED;
    this.restoreMs = seed >= FIRST_QUICK_SEED ? 1000 : 7000;
    this.layout = random.pick(LAYOUTS);
    this.hasView = random.happens(0.4);
    this.mayEvict = random.happens(0.3);
    this.copyBytes = this.mayEvict && random.happens(0.6) ? SMALL_BUDGET_BYTES : undefined;
    const { app, jobs, move } = appOf(this.layout, this.hasView, this.history, this.isRich);
    this.jobs = jobs;
    this.move = move;
    this.world = new RoomsWorld({ seed, app, jobs: hostJobs(), brokers: 1, servers: 1 });
    this.#clock = startClient(this.world.environment, 'judge', 'judge').cluster.host.clock;
    this.device = new Device(this.world);
    // The server then answers before the device has searched its rows, as with a large storage.
    if (seed % 5 === 0) this.device.transactionMs = 20;
    const clockAheadMs = (this.device.clockAheadMs = CLOCKS_AHEAD_MS[seed % 4]!);
    const { layout, hasView, mayEvict, copyBytes } = this;
    this.lines.push(JSON.stringify({ layout, hasView, mayEvict, copyBytes, clockAheadMs }));
  }

  get server(): RoomServer {
    return this.world.servers[0]!.server!;
  }

  get room(): ServerRoom {
    return this.server.room(ROOM);
  }

  /** Each tab may hear once of each restore that has lost a write for good. That includes the closed tabs, whose fronts go on. */
  get lossReportsMax(): number {
    return this.#lossyRestores * this.#tabCount;
  }

  /** The device does not send a write again that a restore has lost if the room is deleted first. */
  noteDeletion(): void {
    if (this.#hasResendableLoss) this.#lossyRestores++;
    this.#hasResendableLoss = false;
  }

  async backUp(): Promise<void> {
    this.#backedUpAtMs = this.#clock.wallTimeMs();
    this.sinceBackup = [...this.changes];
    this.restore = await backUp(this.world);
  }

  nextVersion(): number {
    return ++this.#lastVersion;
  }

  add(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  addTab(): Tab {
    const tab = new Tab(this, `tab ${++this.#tabCount}`);
    this.tabs.push(tab);
    return tab;
  }

  lead(): Promise<unknown> {
    return this.device.lead({ copyBytes: this.copyBytes });
  }

  /** `judge` returns what is wrong with the render. */
  rendered(store: string, shown: object, judge: () => string | undefined): void {
    const line = `  ${Math.round(this.world.scheduler.nowMs)} ms, ${store}: ${JSON.stringify(shown)}`;
    this.lines.push(line);
    this.add('renders');
    const timeMs = this.#clock.wallTimeMs();
    this.#verdicts.push(() => {
      this.history.untilMs = timeMs;
      const problem = judge();
      this.history.untilMs = Infinity;
      if (problem) throw new Error(`${problem}\nin the render${line}`);
    });
  }

  /** Reads the further records of the log into the history, and judges the renders so far. */
  async judge(): Promise<void> {
    const verdicts = this.#verdicts.splice(0);
    await this.world.result(this.#readLog(true));
    for (const verdict of verdicts) verdict();
  }

  /** For an event that changes rows without a record for each, such as a restore. The device must not write meanwhile. */
  async jump(event: () => Promise<unknown>, isRestore = false): Promise<void> {
    await this.judge();
    const timeMs = this.#clock.wallTimeMs();
    const { hiddenGroup } = this.history;
    if (isRestore) {
      const isLossy = this.history.hasRemoved(this.ownVersions, this.#backedUpAtMs);
      if (isLossy) this.#lossyRestores++;
      this.#hasResendableLoss = !isLossy && this.ownVersions.size > 0;
    }
    await event();
    // After a restore the device may send a lost write again at any time, so also between a recheck and its end.
    if (this.history.hiddenGroup !== hiddenGroup) this.history.addMoment(timeMs);
    if (isRestore) {
      this.wasRestored = true;
      this.changes = [...this.sinceBackup];
      // Nothing tells a page that preloaded rows are from before a restore.
      this.beginnings.length = 0;
      this.#log!.cluster.close();
      this.#log = undefined;
    }
    await this.world.result(this.#readLog(!isRestore));
    const rows = await this.world.result(this.room.read(this.jobs));
    this.history.rows = new Map(rows.map(({ key, value }) => [key!, value!]));
    this.history.addMoment(timeMs);
  }

  /** Waits until the device has sent its writes, if it is online. */
  async flush(): Promise<void> {
    const isSent = ({ front }: Tab): boolean =>
      front.getSnapshot().connection === 'online' && !front.getSnapshot().pending;
    if (this.device.isOnline) await this.world.until(() => this.tabs.every(isSent));
  }

  async #readLog(isNew: boolean): Promise<void> {
    const { history, world } = this;
    const log = (this.#log ??= {
      cluster: startClient(world.environment, 'program', world.newName('program')).cluster,
      offset: 0,
    });
    const range = { topic: 'jobs', from: { offset: log.offset }, until: { at: 'latest' } } as const;
    for await (const records of readTopic(log.cluster, range))
      for (const { offset, timestampMs, key, value } of records) {
        const name = /k[\da-f]$/.exec(Buffer.from(key ?? []).toString())?.[0];
        log.offset = offset + 1;
        if (name === undefined || !isNew) continue;
        if (value) history.rows.set(name, JSON.parse(Buffer.from(value).toString()) as Job);
        else history.rows.delete(name);
        history.addMoment(timestampMs);
        const job = history.rows.get(name);
        if (job && job.group === history.hiddenGroup && this.ownVersions.has(job.version))
          history.ownHidden.add(job.version);
      }
  }
}
