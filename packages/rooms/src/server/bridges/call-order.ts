/**
 * Keeps the record of a call from overtaking a write that a restore has taken from the log. A writer's record proves that
 * its earlier writes are settled, so the lost one would neither be missed nor accepted again.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import { SERVER_WRITER, writerKeyOf } from '../log/log-record.ts';
import type { OutsideChange } from './api.ts';

/** The store does not remember it. The call's own writer records the call when it repeats it, behind the lost writes. */
const NOBODY = `${SERVER_WRITER}!`;

/** Takes the writer from each call whose preceding write the log lacks. The call's rows keep their author. */
export async function withoutOvertaking(
  partition: FollowedPartition,
  room: string,
  changes: OutsideChange[],
): Promise<OutsideChange[]> {
  const calls = changes.filter(({ call }) => call?.follows !== undefined);
  if (calls.length === 0) return changes;
  const findEarly = (): Promise<OutsideChange[]> =>
    partition.ask(({ writes }) =>
      calls.filter(
        ({ author, call }) => writes.last(room, writerKeyOf(author, call!.writer)) < call!.follows!,
      ),
    );
  if ((await findEarly()).length === 0) return changes;
  // This server may only lag behind the one that has run the call.
  const early = new Set(await partition.whenSynced(findEarly));
  return changes.map((it) =>
    early.has(it) ? { ...it, call: { writer: NOBODY, sequence: 0, result: undefined } } : it,
  );
}
