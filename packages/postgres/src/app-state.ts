/** What this process knows of a database. All results of `postgres(pool)` for one pool share it with their bridges. */
import type { BridgePort, DatabaseCopies, FollowedDatabase } from '@odradek/rooms/bridges';
import { awaitRelay, eraseCopies } from './bridge/erasure.ts';
import type { Pool } from './pool.ts';
import { Declarations } from './tables/declarations.ts';
import { UnheardCalls } from './unheard-calls.ts';

export class AppState implements FollowedDatabase {
  readonly declarations: Declarations = new Declarations();
  readonly unheardCalls: UnheardCalls = new UnheardCalls();
  readonly copies: DatabaseCopies;
  #source: FollowedDatabase['source'] = 'unknown';
  /** The servers that have had a bridge. They go on protecting the rows when it stops. */
  readonly #ports = new Set<BridgePort>();

  constructor(pool: Pool) {
    this.copies = {
      awaitRelay: (erased, clock) => awaitRelay(pool, clock, erased),
      erase: (erased, clock) => eraseCopies(pool, clock, erased),
    };
  }

  get source(): FollowedDatabase['source'] {
    return this.#source;
  }

  get hasServer(): boolean {
    return this.#ports.size > 0;
  }

  /** The server protects the rows at once. Its log is told by `setSource`. */
  addServer(port: BridgePort): void {
    this.#ports.add(port);
    this.unheardCalls.clear();
    // The bridge's registration meets the same error, and reports it.
    this.#tell(port).catch(() => {});
  }

  /** Resolves when the logs of these servers have it. */
  async setSource(
    source: FollowedDatabase['source'],
    ports: Iterable<BridgePort> = this.#ports,
  ): Promise<void> {
    this.#source = source;
    await Promise.all(Array.from(ports, (port) => this.#tell(port)));
  }

  async #tell(port: BridgePort): Promise<void> {
    try {
      await port.protectRows(this);
    } catch (error) {
      if ((error as Error).name !== 'ClientClosed') throw error;
      this.#ports.delete(port);
    }
  }
}

const states = new WeakMap<Pool, AppState>();

export function appStateOf(pool: Pool): AppState {
  const state = states.get(pool) ?? new AppState(pool);
  states.set(pool, state);
  return state;
}
