/**
 * A fetch that is answered in parts can stay open for minutes. Parts without records show the client, and the proxies on
 * the way, that the connection is alive. Clients rely on their interval: a longer silence means a dead connection.
 */
import type { Clock } from '@odradek/ports';

export const IDLE_PART_MS = 20_000;
/** Waking the process costs more than a part. So the parts that are due within this time are sent together. */
const TICK_MS = 250;

export const msUntilIdlePart = (clock: Clock): number =>
  IDLE_PART_MS - Math.floor(clock.monotonicMs() % TICK_MS);
