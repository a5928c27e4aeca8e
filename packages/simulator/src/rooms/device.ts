/** A browser with the real client for rooms. Its storage survives a kill, and each connection goes to a random server. */
import {
  MemoryStorage,
  RoomFront,
  RoomSession,
  linkDirectly,
  type RefusedWrite,
  type Room,
  type RoomMessage,
  type RoomStorage,
} from '@odradek/rooms/client';
import { versionOf } from '@odradek/client/versions';
import { utf8Decode } from '@odradek/protocol';
import { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import { VirtualClock } from '../time/virtual-clock.ts';
import { describeError, type SimulatedClient } from '../workload/client-host.ts';
import { COUNTER, ROOMS, SHARED, idOf, type Chat, type Row, type Said } from './chat.ts';
import { meaningOf, storedBy, type Release, type Stored } from './releases.ts';
import type { RoomsWorld } from './rooms-world.ts';
import { ROOMS_PORT } from './server-node.ts';
import { BOARD, Voter } from './voter.ts';

export const WINDOW = 10;
const STORAGE_MS = 1;
const WRITE_INTERVAL_MS = 250;
const FOLLOW_AGAIN_MS = 1000;

export class Device implements SimulatedClient {
  readonly machine: string;
  readonly user: string;
  process: Process | undefined;
  front: RoomFront | undefined;
  /** Of its present run. */
  release: Release;
  isWriting = true;
  /** The messages and likes that the outbox has stored, with their rooms. */
  readonly published = new Map<string, string>();
  readonly refused = new Set<string>();
  /** What the loops over `follow` have yielded in all runs, by room. */
  readonly followed = new Map<string, RoomMessage<Said>[]>(ROOMS.map((room) => [room, []]));
  readonly voter: Voter | undefined;
  readonly #world: RoomsWorld;
  readonly #chat: Chat;
  readonly #storage = new MemoryStorage();
  readonly #random: SeededRandom;
  #starts = 0;
  #number = 0;

  constructor(world: RoomsWorld, chat: Chat, machine: string, user: string) {
    this.#world = world;
    this.#chat = chat;
    this.release = chat.release;
    this.machine = machine;
    this.user = user;
    this.#random = new SeededRandom(world.environment.seed, machine);
    if (chat.hasMutations)
      this.voter = new Voter(machine, this.#random, (problem) => world.violate(problem));
  }

  start(): void {
    const process = this.#world.scheduler.startProcess(
      `${this.machine} run ${++this.#starts}`,
      this.machine,
    );
    this.process = process;
    this.release = this.#chat.release;
    this.#watch(this.#run(process));
  }

  kill(): void {
    this.process?.end();
    this.process = this.front = undefined;
  }

  async #run(process: Process): Promise<void> {
    const { scheduler, network, servers, trace } = this.#world;
    const random = this.#random;
    const { release } = this;
    const { messages, tasks } = release;
    // A kill can come before a transaction, and between its end and the moment at which the client learns of it.
    const storage: RoomStorage = {
      transact: async (mode, work) => {
        await scheduler.sleep(STORAGE_MS, process);
        const result = await this.#storage.transact(mode, work);
        await scheduler.sleep(STORAGE_MS, process);
        return result;
      },
    };
    const common = {
      clock: new VirtualClock(scheduler, process),
      random,
      storage,
      user: this.user,
    };
    const front = new RoomFront({
      ...common,
      onError: (error) => trace.add(this.machine, describeError(error)),
    });
    const session = await RoomSession.open({
      ...common,
      credentials: () => Promise.resolve(this.user),
      dial: () =>
        network.dialFrom(process)({ host: random.pick(servers).machine, port: ROOMS_PORT }),
    });
    linkDirectly(front, session);
    this.front = front;
    front.onRefused((write) => {
      this.#refused(write);
      this.#watch(write.discard());
    });
    for (const name of ROOMS) {
      const room = front.room(name);
      const timeline = room.timeline(messages, { last: WINDOW });
      timeline.subscribe(() =>
        this.#checkTimeline(
          name,
          timeline.getSnapshot().messages.map((it) => meant(release, it)),
        ),
      );
      room.rows(tasks).subscribe(() => {});
      room.unread(messages).subscribe(() => {});
      this.#watch(this.#follow(room, process, release));
    }
    this.voter?.watch(front.room(BOARD));
    while (this.isWriting) {
      if (this.voter && random.happens(0.2)) await this.voter.call(front.room(BOARD));
      await this.#write(front.room(random.pick(ROOMS)), release);
      if (random.happens(0.7)) await scheduler.sleep(random.waitAround(WRITE_INTERVAL_MS), process);
    }
  }

  /** A change of the app's version is never a reason. */
  #refused({ topic, mutation, record, errorName, reason }: RefusedWrite): void {
    if (mutation) return this.#world.violate(`${this.machine}: ${mutation} is refused: ${reason}`);
    if (errorName !== 'NotAllowed' || reason.includes('no topic'))
      this.#world.violate(`${this.machine}: a write to ${topic} is refused: ${reason}`);
    if (topic === 'tasks') return;
    const stored = JSON.parse(utf8Decode(record.value!)) as Stored;
    this.refused.add(idOf(meaningOf(versionOf(record), stored)));
  }

  async #write(room: Room, { version, messages, tasks, likes }: Release): Promise<void> {
    const number = ++this.#number;
    const kind = this.#random.below(10);
    if (kind < 6) {
      const value = { device: this.machine, number };
      this.#chat.areLikesDeclared ||= this.#world.servers.some(
        ({ isReady, server }) => isReady && server!.app.topics.has('likes'),
      );
      if (likes && kind === 0 && this.#chat.areLikesDeclared) await room.publish(likes, { value });
      else await room.publish(messages, { value: storedBy(version, value) });
      this.published.set(idOf(value), room.name);
    } else if (kind < 8) {
      const row = room.rows(tasks).getSnapshot().rows.get(COUNTER)?.value ?? {};
      const count = (meaningOf<Row>(version, row)['count'] ?? 0) + 1;
      await room.publish(tasks, { key: COUNTER, value: storedBy(version, { count }) });
    } else if (kind < 9)
      await room.update(tasks, SHARED, storedBy(version, { [this.machine]: number }));
    else
      await room.publish(tasks, {
        key: `row${number % 5}`,
        value: number % 3 === 0 ? null : storedBy(version, { number }),
      });
  }

  async #follow(room: Room, process: Process, release: Release): Promise<void> {
    const seen = this.followed.get(room.name)!;
    const onReset = (): void => this.#world.violate(`${this.machine} was reset in ${room.name}`);
    for (;;) {
      try {
        for await (const stored of room.follow(release.messages, {
          from: seen.at(-1) ?? 'earliest',
          onReset,
        })) {
          if (!process.isAlive) return;
          const message = meant(release, stored);
          this.#checkRight(room.name, message);
          seen.push(message);
        }
      } catch (error) {
        this.#world.trace.add(this.machine, `${room.name}: ${describeError(error)}`);
      }
      await this.#world.scheduler.sleep(FOLLOW_AGAIN_MS, process);
    }
  }

  #checkTimeline(room: string, shown: readonly RoomMessage<Said>[]): void {
    const ids = shown.map(({ value }) => idOf(value));
    if (new Set(ids).size < ids.length)
      this.#world.violate(`${this.machine} shows a message twice: ${ids.join()}`);
    for (const message of shown) if (!message.isPending) this.#checkRight(room, message);
  }

  #checkRight(room: string, { value }: RoomMessage<Said>): void {
    const bannedMs = this.#chat.banned.get(`${this.user} ${room}`) ?? Infinity;
    if (this.#chat.judgedMs.get(idOf(value))! > bannedMs)
      this.#world.violate(
        `${this.machine} sees ${idOf(value)}, which was written after its user lost ${room}`,
      );
  }

  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#world.violate(`${this.machine}: ${describeError(error)}`));
  }
}

const meant = ({ version }: Release, message: RoomMessage<Stored>): RoomMessage<Said> => ({
  ...message,
  value: meaningOf(version, message.value),
});
