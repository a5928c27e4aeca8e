/** All pages that are connected to a server, by user and by writer. */
import type { Connection } from '@odradek/ports';
import type { EndOfTurn, Identify, Origin, SuspendedPage } from './api.ts';
import type { RecheckOptions } from '../rechecks/api.ts';
import type { Account } from '../users/accounts.ts';
import type { Writer } from '../log/writes/write.ts';
import { watchRestarts } from '../log/lost-calls.ts';
import { Alarms } from './alarms.ts';
import { PageConnection, welcomeEndOf, type PageList } from './page-connection.ts';
import { PageRooms } from './page-rooms.ts';
import type { Services } from '../services.ts';
import type { SavedPage } from './saved-page.ts';
import { MESSAGE_BYTES_MAX } from './check-message.ts';
import { nameBytesMaxOf } from '../../queries/virtual-topic.ts';
import { Outputs } from './output.ts';

/** A record that is somewhat too large gets a refusal, and does not end the connection. */
const BODY_TOLERANCE_BYTES = 64 * 1024;
/** Lets the pages return about as fast as the next server can admit them. */
const RETURN_MS_PER_PAGE = 1;
const RETURN_MS_MIN = 1_000;

export class Pages implements PageList {
  readonly services: Services;
  readonly outputs: Outputs;
  readonly ready: Promise<void>;
  readonly alarms: Alarms;
  readonly frameLimits: PageList['frameLimits'];
  usedMs = -Infinity;
  /** A server that shares the partitions replaces it. */
  roomsOf: PageList['roomsOf'] = (page, writer) => new PageRooms(page, writer);
  readonly #serverId: string;
  /** Those whose user is not known yet. All others are in both maps. */
  readonly #strangers = new Set<PageConnection>();
  readonly #byUser = new Map<string, readonly PageConnection[]>();
  readonly #byWriter = new Map<string, PageConnection>();
  #welcomeEnd: string | undefined;
  #admitted = 0;
  #isClosed = false;

  constructor(services: Services, serverId: string, ready: Promise<void>) {
    this.services = services;
    this.outputs = new Outputs(services.clock, services.logs.highTime);
    this.#serverId = serverId;
    this.ready = ready;
    this.alarms = new Alarms(services.clock);
    const bodyBytes = services.app.limits.recordBytes + BODY_TOLERANCE_BYTES;
    const messageBytes = MESSAGE_BYTES_MAX + nameBytesMaxOf(services.app.limits);
    this.frameLimits = { messageBytes, bodyBytes };
    // The host decides what a failed start means.
    ready
      .then(() =>
        watchRestarts(
          services,
          () => this.#doubtCalls(),
          () => this.#renewBounds(),
        ),
      )
      .catch(() => {});
  }

  /** Only once the server is ready. */
  get welcomeEnd(): string {
    return (this.#welcomeEnd ??= welcomeEndOf(this.services));
  }

  /** Whether any page has been welcomed. */
  get hasReaders(): boolean {
    return this.#byWriter.size > 0;
  }

  get userCount(): number {
    return this.#byUser.size;
  }

  get strangerCount(): number {
    return this.#strangers.size;
  }

  welcomed(): Iterable<PageConnection> {
    return this.#byWriter.values();
  }

  ofUser(userId: string): readonly PageConnection[] {
    return this.#byUser.get(userId) ?? [];
  }

  accept(
    connection: Connection,
    identify: Identify,
    origin: Origin = '',
    endOfTurn?: EndOfTurn,
  ): PageConnection {
    const page = new PageConnection(this, connection, identify, origin, endOfTurn);
    this.#strangers.add(page);
    connection.start(page);
    if (this.#isClosed) page.end({ errorName: 'Unavailable', reason: 'the server is stopping' });
    return page;
  }

  get areIdle(): boolean {
    return this.#all().every((page) => page.save() !== undefined);
  }

  /** Lets go of the idle pages without telling them. The others stay. */
  suspend(): Map<Connection, SavedPage> {
    const saved = this.#all()
      .map((page) => ({ page, state: page.save() }))
      .filter(({ state }) => state !== undefined);
    for (const { page } of saved) page.release();
    return new Map(saved.map(({ page, state }) => [page.connection, state!]));
  }

  resume(suspended: readonly SuspendedPage[]): void {
    const pages = suspended.map(({ connection, identify, saved }) => {
      const page = this.accept(connection, identify);
      try {
        page.resume(saved);
      } catch (error) {
        this.services.warnings.warn('a page cannot be resumed, and has to connect again', {
          error,
        });
        page.end({ errorName: 'Unavailable', reason: 'the server has started again' });
      }
      return { page, saved };
    });
    for (const { page, saved } of pages) page.resumeWatches(saved);
  }

  admit(page: PageConnection, userId: string, writer: Writer): Account | undefined {
    const { app, accounts } = this.services;
    this.#byWriter
      .get(writer.key)
      ?.end({ errorName: 'Replaced', reason: 'the same outbox has connected again' });
    const ofUser = this.#byUser.get(userId) ?? [];
    if (ofUser.length >= app.limits.user.connections) return undefined;
    this.#byUser.set(userId, ofUser.concat(page));
    this.#strangers.delete(page);
    this.#byWriter.set(writer.key, page);
    return accounts.enter(userId);
  }

  newMemberId(): string {
    return `${this.#serverId}.${(this.#admitted++).toString(36)}`;
  }

  remove(page: PageConnection): void {
    this.#strangers.delete(page);
    const { account, writer } = page;
    if (writer === undefined) return;
    this.#byWriter.delete(writer.key);
    const others = this.#byUser.get(account.id)!.filter((other) => other !== page);
    if (others.length === 0) this.#byUser.delete(account.id);
    else this.#byUser.set(account.id, others);
    this.services.accounts.leave(account);
  }

  writerOf(key: string): Writer | undefined {
    return this.#byWriter.get(key)?.writer;
  }

  recheck(selection: RecheckOptions): void {
    const { user } = selection;
    const pages = user === undefined ? this.#all() : [...this.ofUser(user), ...this.#strangers];
    for (const page of pages) page.recheck(selection);
  }

  /** The pages connect again, and name their positions. */
  disconnectAll(reason: string): void {
    for (const page of this.#all())
      if (!this.#strangers.has(page)) page.end({ errorName: 'Unavailable', reason });
  }

  sendAway(isLeaving: (connection: Connection) => boolean): void {
    const pages = this.#all().filter(({ connection }) => isLeaving(connection));
    const returnMs = Math.max(RETURN_MS_MIN, pages.length * RETURN_MS_PER_PAGE);
    for (const page of pages)
      page.end({ errorName: 'Unavailable', reason: 'the server is stopping', returnMs });
  }

  close(): void {
    this.#isClosed = true;
    this.sendAway(() => true);
  }

  #doubtCalls(): void {
    for (const page of this.welcomed())
      if (page.hearsRestarts) page.output.send({ type: 'restarted' });
      else page.end({ errorName: 'Unavailable', reason: 'a database has restarted' });
  }

  /** Only a new connection gives a later time bound to the copies in which nothing has changed. Their calls need that. */
  #renewBounds(): void {
    this.disconnectAll('a database was restored');
  }

  #all(): PageConnection[] {
    return [...this.#byWriter.values(), ...this.#strangers];
  }
}
