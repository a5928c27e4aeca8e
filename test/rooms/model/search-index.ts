/** What the app's handlers keep: a copy of all rooms, and the ids of the writes that they have got. */
import type { HandledChange, HandledErasure, HandledWrite } from '@odradek/rooms';
import { asWritten, unitOf, type TopicName } from './app.ts';
import type { Value, Version } from './room.ts';
import type { Seen } from './values.ts';

interface Entry extends Seen {
  readonly topic: TopicName;
  readonly room: string;
}

export class SearchIndex {
  /** The handlers throw for these rooms. */
  readonly failing = new Set<string>();
  /** An edited event can return after a restore with the value of its edit. */
  readonly eventOfValue = new Map<number, number>();
  readonly problems: string[] = [];
  /** Only a kill may repeat a call that has succeeded. */
  mayRepeat = false;
  #data = {
    entries: new Map<string, Entry>(),
    handled: new Set<string>(),
    lists: new Set<string>(),
  };
  /** These two outlive a restore, as the records of a payment service would. */
  readonly #writeById = new Map<string, string>();
  readonly #idByWrite = new Map<string, string>();

  /** In these rooms a call may be a retry, whose present value does not tell its write. */
  readonly #retried = new Set<string>();

  /** With prices in euros. */
  entriesOf(topic: TopicName, room: string): Seen[] {
    return [...this.#data.entries.values()].filter((it) => it.topic === topic && it.room === room);
  }

  handle(topic: TopicName, write: HandledWrite<Value>, version: Version): void {
    const { room, key, value } = write;
    if (this.failing.has(room)) {
      this.#retried.add(room);
      throw new Error(`cannot index ${value?.text}`);
    }
    if (!this.#retried.has(room)) this.#checkId(topic, write);
    const { entries } = this.#data;
    const place = `${topic} ${room} ${key ?? write.eventId}`;
    if (value === null) return void entries.delete(place);

    const price = value.price! / unitOf(version);
    entries.set(place, {
      topic,
      room,
      key,
      author: write.owner,
      value: { ...asWritten(value), price },
    });
  }

  erase(topic: TopicName, { type, room, author }: HandledErasure): void {
    if (this.failing.has(room)) {
      this.#retried.add(room);
      throw new Error('cannot erase');
    }
    for (const [place, it] of this.#data.entries)
      if (it.topic === topic && it.room === room && (type === 'room' || it.author === author))
        this.#data.entries.delete(place);
  }

  /** The number of the write of each task that `list` has kept. */
  listedIn(room: string): string[] {
    return [...this.#data.lists].filter((it) => it.startsWith(`${room} `));
  }

  /** Files each task under the number of its write, so only `previous` finds the old entry. It fails after its work. */
  list({ room, key, value, previous, isPreviousLost }: HandledChange<Value>): void {
    const { lists } = this.#data;
    const task = `${room} ${key} #`;
    if (isPreviousLost) this.#unlistAll(task);
    if (previous) lists.delete(task + previous.write);
    if (value) lists.add(task + value.write);
    if (this.failing.has(room)) throw new Error(`cannot list ${previous?.text}`);
  }

  unlist({ type, room }: HandledErasure): void {
    if (type === 'room') this.#unlistAll(`${room} `);
  }

  #unlistAll(start: string): void {
    for (const it of this.#data.lists) if (it.startsWith(start)) this.#data.lists.delete(it);
  }

  /** Returns the function that restores it. */
  backUp(): () => void {
    const copy = structuredClone(this.#data);
    return () => void (this.#data = structuredClone(copy));
  }

  #checkId(topic: TopicName, { id, type, room, key, value, author }: HandledWrite<Value>): void {
    const event = value && type === 'written' ? this.eventOfValue.get(value.write) : undefined;
    const write = `${value ? `#${event ?? value.write}` : 'a removal'} in ${room}/${key ?? topic} by ${author}`;
    if (this.#data.handled.has(id) && !this.mayRepeat) this.problems.push(`${write} came again`);
    if ((this.#writeById.get(id) ?? write) !== write)
      this.problems.push(`${write} has the id of ${this.#writeById.get(id)}`);
    if (value && (this.#idByWrite.get(write) ?? id) !== id)
      this.problems.push(`${write} has two ids`);
    this.#data.handled.add(id);
    this.#writeById.set(id, write);
    this.#idByWrite.set(write, id);
  }
}
