/** Compares this page's versions with those of the last server, and tells the app which of the two is too old. */
import { lastReshapingOf } from '../../queries/reshaping.ts';
import type { LaterVersions } from '../../wire/messages.ts';
import { RoomError, type Failure } from '../errors.ts';
import type { Versioned } from './lazy-store.ts';

interface Host {
  report(error: unknown): void;
  outdated(reason: string, lacking: string): void;
  served(lacking: string): void;
}

const withTables = (topic: Versioned): Versioned[] => [topic, ...(topic.tables?.values() ?? [])];

export class Versions {
  readonly #host: Host;
  /** As in `welcome`. */
  #versions: Readonly<Record<string, number>> | undefined;
  #later: LaterVersions | undefined;
  /** By name, the topics and tables of which the page has met a record that it cannot read. */
  readonly #unreadable = new Map<string, Versioned>();
  /** By name, the topics whose queries a newer server may have misunderstood. */
  readonly #misread = new Map<string, Versioned>();
  #hasReported = false;
  /** By cause, the reasons for a reload that stored records have given. Undefined once `whenTried` has resolved. */
  #held: Map<string, string> | undefined = new Map();
  #resolveTried!: () => void;
  /** Resolves when the first attempt to connect has ended. Until then, a reload may be useless, because of a rollback. */
  readonly whenTried: Promise<void> = new Promise((resolve) => (this.#resolveTried = resolve));

  constructor(host: Host) {
    this.#host = host;
  }

  /** A deploy or a rollback changes whether a reload would help. */
  greet(
    versions: Readonly<Record<string, number>> | undefined,
    later: LaterVersions | undefined,
  ): void {
    this.#versions = versions;
    this.#later = later;
    for (const topic of this.#unreadable.values()) this.noteNewer(topic);
    for (const [name, topic] of this.#misread)
      if (!this.isReshaped(topic)) this.#served(`fields ${name}`);
  }

  /** To be called after `greet`, if a server has answered. */
  noteTried(): void {
    const held = this.#held;
    this.#held = undefined;
    held?.forEach(this.#outdated);
    this.#resolveTried();
  }

  /** As in `RoomContext`. */
  isAhead(topic: Versioned): boolean {
    return withTables(topic).some(
      ({ name, version = 1 }) => version > (this.#versions?.[name] ?? version),
    );
  }

  /** As in `RoomContext`. */
  isReshaped(topic: Versioned, later = this.#later): boolean {
    return withTables(topic).some(({ name, version = 1 }) => version < (later?.[name]?.[1] ?? 1));
  }

  /** As in `RoomContext`. */
  misreads(
    topic: Versioned,
    later: LaterVersions,
    namesFields: boolean,
    isComing: boolean,
  ): boolean {
    const { name } = topic;
    const isReshaped = this.isReshaped(topic, later);
    // A server that has an index has its fields, too. But their values may have been converted since.
    const isAhead = withTables(topic).some(
      (it) => (namesFields ? (it.version ?? 1) : lastReshapingOf(it)) > (later[it.name]?.[0] ?? 1),
    );
    if (isComing) return isReshaped || isAhead;
    if (isAhead) this.reportOlder(topic);
    if (!isReshaped) return isAhead;
    this.#misread.set(name, topic);
    this.#outdated(
      `a newer version has changed the fields of ${name}: reload the page`,
      `fields ${name}`,
    );
    return true;
  }

  reportOlder({ name }: Versioned): void {
    // Without a connection, only a stored answer tells of a server, which may have been updated since.
    this.reportServer(`the last server had an older version of ${name}: rows may be missing`);
  }

  /** As in `RoomContext`. */
  noteNewer(topic: Versioned): Failure {
    const { name, version = 1 } = topic;
    // The names of tables and indexes are other causes.
    const cause = `newer ${name}`;
    this.#unreadable.set(name, topic);
    if (!this.#later || version < (this.#later[name]?.[0] ?? 1)) {
      const reason = `${name} has records of a newer version of the app: reload the page`;
      this.#outdated(reason, cause);
      return { errorName: 'PageOutdated', reason };
    }
    // The page may have met them before a restore that has removed them.
    const reason = `this page has met records of ${name} from a version of the app that the server does not run: those that still exist are missing until it does`;
    this.#served(cause);
    this.reportServer(reason);
    return { errorName: 'ServerOutdated', reason };
  }

  /** Only the first reason is reported. */
  reportServer(reason: string, room?: string): void {
    if (this.#hasReported) return;
    this.#hasReported = true;
    // A component may be rendering.
    void Promise.resolve(new RoomError({ errorName: 'ServerOutdated', reason }, room)).then(
      this.#host.report,
    );
  }

  readonly #outdated = (reason: string, cause: string): void => {
    if (this.#held) this.#held.set(cause, reason);
    else this.#host.outdated(reason, cause);
  };

  #served(cause: string): void {
    this.#held?.delete(cause);
    this.#host.served(cause);
  }
}
