/** What an unconfirmed write makes of a row. */
import type { Valued, Versioned } from '@odradek/client/versions';
import { updatedRow } from '../../records/updates.ts';

/** A patch of a row that is missing, or is not an object, changes nothing. The server will refuse it. */
export function applied<R extends Valued>(
  topic: Versioned,
  row: R | undefined,
  write: R,
  removed: readonly string[] | undefined,
): R | undefined {
  if (removed === undefined) return write.value === null ? undefined : write;
  try {
    const updated = updatedRow(topic, row, { ...write, removed });
    return updated.value === null ? undefined : { ...write, ...updated };
  } catch {
    return row;
  }
}
