/**
 * Gives a handler with `previous` a row once more, because its copy may differ from the row although no write is waiting.
 * These calls run beside those of the room, as the retry of a failure does.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import { rowsIn } from '../log/room-rows.ts';
import type { HandlerParts } from './open-writes.ts';
import { PreviousRows } from './previous-rows.ts';

/** For a call with `shown` that has ended after its time. It may have undone the work of later calls. Never rejects. */
export async function repairLateCall(
  parts: HandlerParts,
  partition: FollowedPartition,
  shown: LogRecord,
): Promise<void> {
  const { services, calls } = parts;
  const { name: handler } = calls.handler;
  const { room, key } = shown;
  try {
    await partition.sync();
    const row = await partition.row(room, key!, true);
    const isUnchanged = shown.value === null ? !row?.value : row?.offset === shown.offset;
    if (isUnchanged) return;
    if (row === undefined) throw new Error('its room was deleted meanwhile');
    await (await PreviousRows.of(services, handler, partition)).doubt(shown);
    // A later write may have been handled before the doubt was stored.
    await partition.sync();
    await deliverAgain(parts, partition, (await partition.row(room, key!, true)) ?? row);
  } catch (error) {
    services.warnings.warn('a call of a handler has ended late, and may have left a stale copy', {
      handler,
      room,
      error,
    });
  }
}

/**
 * Finds the rows whose present version the handler was not given last. A log that has lost records has such rows.
 * The handler gets those in `waiting`, and those from `end` on, in their turn.
 */
export async function repairRows(
  parts: HandlerParts,
  partition: FollowedPartition,
  previous: PreviousRows,
  waiting: readonly LogRecord[],
  end: number,
): Promise<void> {
  const offsets = new Set(waiting.map(({ offset }) => offset));
  const isPassed = (row: LogRecord): boolean =>
    row.offset < end && !offsets.has(row.offset) && parts.calls.wants(partition, row);
  for await (const room of roomsOf(partition))
    for await (const rows of rowsIn(partition, room))
      for (const row of rows.filter(isPassed))
        if (await previous.lacks(row)) await deliverAgain(parts, partition, row);
}

async function* roomsOf(partition: FollowedPartition): AsyncGenerator<string> {
  for (let after: string | undefined; ;) {
    after = await partition.ask((store) => store.step(() => store.rooms.names(after).next().value));
    if (after === undefined) return;
    yield after;
  }
}

async function deliverAgain(
  { services, calls, failures }: HandlerParts,
  partition: FollowedPartition,
  row: LogRecord,
): Promise<void> {
  const attempt = { partition, number: 1, isPresent: true, overtakenUntil: Infinity };
  const failure = await calls.deliver(row, attempt);
  // A value that does not fit its topic has become a failure in its turn.
  if (failure === undefined || failure.isFinal) return;
  await failures.add(partition, row, failure);
  services.logger.error('a handler has given up a write: see `failures`', {
    handler: calls.handler.name,
    room: row.room,
    id: idOf(partition, row),
    error: failure.error,
  });
}
