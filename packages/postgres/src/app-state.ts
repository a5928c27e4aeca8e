/** What this process knows of a database. All results of `postgres(pool)` for one pool share it with their bridges. */
import type { FollowedDatabase } from '@odradek/rooms/bridges';
import type { Pool } from './pool.ts';
import { Declarations } from './tables/declarations.ts';

export interface AppState extends FollowedDatabase {
  source: FollowedDatabase['source'];
  readonly declarations: Declarations;
}

const states = new WeakMap<Pool, AppState>();

export function appStateOf(pool: Pool): AppState {
  const state = states.get(pool) ?? { source: 'unknown', declarations: new Declarations() };
  states.set(pool, state);
  return state;
}
