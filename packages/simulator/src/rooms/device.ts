/** A browser with the real client for rooms. Its storage survives a kill, and each connection goes to a random server. */
import {
  MemoryStorage,
  RoomFront,
  RoomSession,
  linkDirectly,
  type Room,
  type RoomMessage,
  type RoomStorage,
} from '@odradek/rooms/client';
import { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import { VirtualClock } from '../time/virtual-clock.ts';
import { describeError, type SimulatedClient } from '../workload/client-host.ts';
import { COUNTER, ROOMS, SHARED, idOf, messages, tasks, type Chat, type Said } from './chat.ts';
import type { RoomsWorld } from './rooms-world.ts';
import { ROOMS_PORT } from './server-node.ts';

export const WINDOW = 10;
const STORAGE_MS = 1;
const WRITE_INTERVAL_MS = 250;
const FOLLOW_AGAIN_MS = 1000;

export class Device implements SimulatedClient {
  readonly machine: string;
  readonly user: string;
  process: Process | undefined;
  front: RoomFront | undefined;
  isWriting = true;
  /** The messages that the outbox has stored, with their rooms. */
  readonly published = new Map<string, string>();
  readonly refused = new Set<string>();
  /** What the loops over `follow` have yielded in all runs, by room. */
  readonly followed = new Map<string, RoomMessage<Said>[]>(ROOMS.map((room) => [room, []]));
  readonly #world: RoomsWorld;
  readonly #chat: Chat;
  readonly #storage = new MemoryStorage();
  readonly #random: SeededRandom;
  #starts = 0;
  #number = 0;

  constructor(world: RoomsWorld, chat: Chat, machine: string, user: string) {
    this.#world = world;
    this.#chat = chat;
    this.machine = machine;
    this.user = user;
    this.#random = new SeededRandom(world.environment.seed, machine);
  }

  start(): void {
    const process = this.#world.scheduler.startProcess(
      `${this.machine} run ${++this.#starts}`,
      this.machine,
    );
    this.process = process;
    this.#watch(this.#run(process));
  }

  kill(): void {
    this.process?.end();
    this.process = this.front = undefined;
  }

  async #run(process: Process): Promise<void> {
    const { scheduler, network, servers, trace } = this.#world;
    const random = this.#random;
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
      if (write.topic === messages.name) this.refused.add(idOf(write.value as Said));
      this.#watch(write.discard());
    });
    for (const name of ROOMS) {
      const room = front.room(name);
      const timeline = room.timeline(messages, { last: WINDOW });
      timeline.subscribe(() => this.#checkTimeline(name, timeline.getSnapshot().messages));
      room.rows(tasks).subscribe(() => {});
      room.unread(messages).subscribe(() => {});
      this.#watch(this.#follow(room, process));
    }
    while (this.isWriting) {
      await this.#write(front.room(random.pick(ROOMS)));
      if (random.happens(0.7)) await scheduler.sleep(random.waitAround(WRITE_INTERVAL_MS), process);
    }
  }

  async #write(room: Room): Promise<void> {
    const number = ++this.#number;
    const kind = this.#random.below(10);
    if (kind < 6) {
      const value = { device: this.machine, number };
      await room.publish(messages, { value });
      this.published.set(idOf(value), room.name);
    } else if (kind < 8) {
      const count = room.rows(tasks).getSnapshot().rows.get(COUNTER)?.value['count'] ?? 0;
      await room.publish(tasks, { key: COUNTER, value: { count: count + 1 } });
    } else if (kind < 9) await room.update(tasks, SHARED, { [this.machine]: number });
    else
      await room.publish(tasks, {
        key: `row${number % 5}`,
        value: number % 3 === 0 ? null : { number },
      });
  }

  async #follow(room: Room, process: Process): Promise<void> {
    const seen = this.followed.get(room.name)!;
    const onReset = (): void => this.#world.violate(`${this.machine} was reset in ${room.name}`);
    for (;;) {
      try {
        for await (const message of room.follow(messages, {
          from: seen.at(-1) ?? 'earliest',
          onReset,
        })) {
          if (!process.isAlive) return;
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
