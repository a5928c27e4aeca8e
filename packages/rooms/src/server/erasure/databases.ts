/**
 * Erases the copies that a bridge keeps in its database. Both steps come before anything is erased in the log, so a server that
 * finishes an interrupted erasure need not repeat them, and never takes a newer copy.
 */
import { messageOf } from '@odradek/ports/errors';
import type { DatabaseCopies, ErasedInDatabase, LeftInDatabase } from '../log/followed-rows.ts';
import type { Services } from '../services.ts';
import type { AuthorErasure } from './api.ts';

export type Remaining = AuthorErasure['remaining'][number];

const NO_BRIDGE = 'you erase again on a server that has a bridge to the database';

export interface DatabaseErasure {
  /** What stays, if `erase` is not needed. */
  readonly waiting: readonly Remaining[];
  /** Resolves with all that stays. */
  erase(): Promise<readonly Remaining[]>;
}

/** Lets the changes that are on their way reach the log first. A database that fails is reported, and holds up nothing else. */
export async function beginInDatabases(
  { followedRows, clock }: Services,
  erased: ErasedInDatabase,
): Promise<DatabaseErasure> {
  const reached: DatabaseCopies[] = [];
  const left: LeftInDatabase[] = followedRows.lacksBridge ? [{ records: 0, until: NO_BRIDGE }] : [];
  const report = (error: unknown): void =>
    void left.push({
      records: 0,
      until: `you erase again, because the database has failed: ${messageOf(error)}`,
    });
  for (const copies of followedRows.copies)
    await copies.awaitRelay(erased, clock).then((waiting) => {
      left.push(...waiting);
      reached.push(copies);
    }, report);
  const remaining = (): Remaining[] => left.map((it) => ({ topic: '(database)', ...it }));
  return {
    waiting: remaining(),
    async erase() {
      for (const copies of reached)
        await copies.erase(erased, clock).then((kept) => left.push(...kept), report);
      return remaining();
    },
  };
}
