/** What the app's handlers keep: a copy of all rooms, and the ids of the writes that they have got. */
import type { HandledWrite } from '@odradek/rooms';
import { unitOf, type TopicName } from './app.ts';
import type { Value, Version } from './room.ts';
import type { Seen } from './values.ts';

interface Entry extends Seen {
  readonly topic: TopicName;
  readonly room: string;
}

export class SearchIndex {
  /** The handlers throw for these rooms. */
  readonly failing = new Set<string>();
  readonly problems: string[] = [];
  /** Only a kill may repeat a call that has succeeded. */
  mayRepeat = false;
  #data = { entries: new Map<string, Entry>(), handled: new Set<string>() };
  /** These two outlive a restore, as the records of a payment service would. */
  readonly #writeById = new Map<string, string>();
  readonly #idByWrite = new Map<string, string>();

  /** With prices in euros. */
  entriesOf(topic: TopicName, room: string): Seen[] {
    return [...this.#data.entries.values()].filter((it) => it.topic === topic && it.room === room);
  }

  handle(topic: TopicName, write: HandledWrite<Value>, version: Version): void {
    const { room, key, value } = write;
    if (this.failing.has(room)) throw new Error(`cannot index ${value?.text}`);
    this.#checkId(topic, write);
    const { entries } = this.#data;
    const place = `${topic} ${room} ${key ?? write.offset}`;
    if (value === null) return void entries.delete(place);
    const { author } = write.type === 'edited' ? (entries.get(place) ?? write) : write;
    const price = value.price! / unitOf(version);
    entries.set(place, { topic, room, key, author: author ?? null, value: { ...value, price } });
  }

  /** Returns the function that restores it. */
  backUp(): () => void {
    const copy = structuredClone(this.#data);
    return () => void (this.#data = structuredClone(copy));
  }

  #checkId(topic: TopicName, { id, room, key, value }: HandledWrite<Value>): void {
    const write = `${value ? `#${value.write}` : 'a removal'} in ${room}/${key ?? topic}`;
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
