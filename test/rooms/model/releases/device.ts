/** One user's page, which runs the release that it was loaded with. It searches all that it receives for what is hidden. */
import type { Connection } from '@odradek/ports';
import { count, query } from '@odradek/rooms';
import type { CountSnapshot, LiveStore, Query, Room } from '@odradek/rooms';
import type { RoomFront } from '@odradek/rooms/client';
import { ClientPage, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { storedRecords } from '../../../../packages/simulator/src/testing/stored-rows.ts';
import { ROOM, optionsOf, remarksOf, topicOf, type Staff } from './app.ts';
import { isKey, secretsIn, type Person, type Question, type Release, type Value } from './model.ts';

/** The client of an earlier version of the package. */
export type EarlierClient = ClientPage['client'] & { topic(name: string, options: object): Staff };

export interface OpenQuery {
  readonly question: Question;
  readonly rows: Query<Value>;
  readonly count: LiveStore<CountSnapshot>;
}

export class Device {
  readonly page: ClientPage;
  readonly person: Person;
  readonly #earlier: EarlierClient | undefined;
  /** Undefined for the earlier client, which has no schema. */
  release: Release | undefined;
  staff!: Staff;
  remarks!: Staff;
  front!: RoomFront;
  room!: Room;
  queries: OpenQuery[] = [];
  /** The copy that a loop over `follow` keeps. */
  followed = new Map<string, Value>();
  loopError: unknown;
  isOnline = true;
  /** Set when it connects, and at a recheck. Only then are the stored copies checked that no tab uses. */
  isCheckDue = false;
  /** The texts that the user can see during the present step, and all keys that the user has ever seen. */
  readonly #allowed = new Set<string>();

  constructor(world: RoomsWorld, person: Person, earlier?: EarlierClient) {
    this.page = new ClientPage(world, person.id, person.id);
    this.person = person;
    this.#earlier = earlier;
    this.page.client = earlier ?? this.page.client;
    this.page.onConnection = (connection) => {
      this.isCheckDue = true;
      this.#watch(connection);
    };
  }

  /** Opens a new tab on the same storage. */
  async load(release: Release, questions: readonly Question[]): Promise<void> {
    if (this.page.session !== undefined) {
      this.room.leave();
      this.page.crash();
    }
    this.front = this.page.front();
    await this.page.lead();
    this.room = this.front.room(ROOM);
    this.front.onRefused(() => {});
    this.staff = this.#earlier?.topic('staff', { keep: 'latest' }) ?? topicOf(release);
    this.room.rows(this.staff).subscribe(() => {});
    if (this.#earlier !== undefined) return;
    this.release = release;
    this.remarks = remarksOf(this.staff);
    this.room.rows(this.remarks).subscribe(() => {});
    count(this.room, this.remarks as never).subscribe(() => {});
    this.queries = questions.map((question) => {
      const options = optionsOf(question, release);
      const rows = query(this.room, this.staff as never, options) as Query<Value>;
      const open = { question, rows, count: count(this.room, this.staff as never, options) };
      open.rows.subscribe(() => {});
      open.count.subscribe(() => {});
      return open;
    });
    this.#follow();
  }

  allow(secrets: readonly string[]): void {
    for (const secret of secrets) this.#allowed.add(secret);
  }

  /** A tombstone may still name a key that the user has seen. */
  forbidTexts(): void {
    for (const secret of this.#allowed) if (!isKey(secret)) this.#allowed.delete(secret);
  }

  /** The values of the rows that it shows, by key. */
  shown(of = this.staff): Map<string, Value> {
    const { rows } = this.room.rows(of).getSnapshot();
    return new Map(Array.from(rows.values(), ({ key, value }) => [key!, value]));
  }

  /** In its copies, also in those that nothing shows. */
  async storedSecrets(): Promise<string[]> {
    const records = await storedRecords(this.page.storage);
    return records.flatMap(({ key, value }) => secretsIn(key + Buffer.from(value).toString()));
  }

  #follow(): void {
    const copy = new Map<string, Value>();
    const options = { from: 'earliest', onReset: () => copy.clear() } as const;
    const keepCopy = async (): Promise<void> => {
      for await (const { key, value } of this.room.follow(this.staff, options))
        if (value === null) copy.delete(key!);
        else copy.set(key!, value as Value);
    };
    this.followed = copy;
    this.loopError = undefined;
    keepCopy().catch((error: unknown) => {
      if (this.followed === copy) this.loopError = error;
    });
  }

  #watch(connection: Connection): void {
    const start = connection.start.bind(connection);
    let received = '';
    let found = 0;
    connection.start = (handler) =>
      start({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes: (bytes) => {
          received += Buffer.from(bytes).toString('latin1');
          const secrets = secretsIn(received);
          for (const secret of secrets.slice(found))
            if (!this.#allowed.has(secret))
              this.page.world.violate(`a frame to ${this.person.id} has ${secret}`);
          found = secrets.length;
          handler.onBytes(bytes, false);
        },
      });
  }
}
