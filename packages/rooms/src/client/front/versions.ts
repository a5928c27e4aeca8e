/** Compares this page's versions with those of the last server, and tells the app which of the two is too old. */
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
  #hasReported = false;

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
  }

  /** As in `RoomContext`. */
  isAhead(topic: Versioned): boolean {
    return withTables(topic).some(
      ({ name, version = 1 }) => version > (this.#versions?.[name] ?? version),
    );
  }

  /** As in `RoomContext`. */
  isReshaped(topic: Versioned): boolean {
    return withTables(topic).some(
      ({ name, version = 1 }) => version < (this.#later?.[name]?.[1] ?? 1),
    );
  }

  /** As in `RoomContext`. */
  noteNewer(topic: Versioned): Failure {
    const { name, version = 1 } = topic;
    const fact = `${name} has records of a newer version of the app`;
    // The names of tables and indexes are other causes.
    const cause = `newer ${name}`;
    this.#unreadable.set(name, topic);
    if (!this.#later || version < (this.#later[name]?.[0] ?? 1)) {
      const reason = `${fact}: reload the page`;
      this.#host.outdated(reason, cause);
      return { errorName: 'PageOutdated', reason };
    }
    const reason = `${fact}, which the server does not run: they are missing until it does`;
    this.#host.served(cause);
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
}
