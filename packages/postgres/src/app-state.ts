/** What this process knows of a database. All results of `postgres(pool)` for one pool share it with their bridges. */
import type { FollowedDatabase } from '@odradek/rooms/bridges';
import type { Pool } from './pool.ts';

export interface AppState extends FollowedDatabase {
  source: FollowedDatabase['source'];
}

const states = new WeakMap<Pool, AppState>();

export function appStateOf(pool: Pool): AppState {
  const state = states.get(pool) ?? { source: 'unknown' };
  states.set(pool, state);
  return state;
}
