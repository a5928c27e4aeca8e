/** What only a page's call of a mutation has to pass: the versions, the room's list, the rate and the quotas. */
import { versionOf } from '@odradek/client/versions';
import type { Drafted } from '../../mutations/draft.ts';
import { storedBytesOf } from '../log/sizes.ts';
import type { CallRunner, CallVerdict, Calling } from './mutations/call-runner.ts';
import type { ReadRows } from './mutations/read-rows.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import type { Quotas } from '../users/quotas.ts';
import { ServerOutdated, type Refused } from '../log/writes/write.ts';
import type { Sender } from './authorize-write.ts';
import { refused, type PageWrite } from './validate-form.ts';

/** To read so many small rows takes about as long as a small write. */
const READS_PER_RECORD = 16;

export type CallSender = Sender & Omit<Calling, 'user' | 'admit'>;

/** For a user who may read the room. `runner` is undefined if the app lacks the mutation. Rejects if the call has to wait. */
export async function authorizeCall(
  sender: CallSender,
  write: PageWrite,
  runner: CallRunner | undefined,
): Promise<CallVerdict> {
  const { services, allowance, writer, sequence, room, author } = sender;
  const { app, warnings, quotas } = services;
  const { name, version } = write.call!;
  if (runner === undefined) {
    warnings.warn('a page calls a mutation that no room lists: it waits for a newer server', {
      mutation: name,
    });
    throw new ServerOutdated(`this server has no mutation ${name}`);
  }
  const { topic, args } = runner.mutation;
  if (
    version > (args.version ?? 1) ||
    versionOf(write) > (app.topics.get(write.topic)!.version ?? 1)
  )
    throw new ServerOutdated(`this server has an earlier version of ${name}`);
  if (topic.name !== write.topic || !app.rulesOf(room)!.mutations?.has(name))
    return refused('NotAllowed', 'you may not call this mutation here');
  try {
    return await runner.decide({
      ...{ writer, sequence, room, author, user: await sender.user() },
      acceptedMs: write.acceptedMs,
      hasEnded: () => sender.hasEnded(),
      admit(changes, read) {
        let bytes = 0;
        for (const value of changes.values()) bytes += value?.length ?? 0;
        allowance.take('work', Math.max(0, changes.size - 1) + bytes / BYTES_PER_RECORD);
        return quotas && reserve(sender, quotas, changes, read);
      },
    });
  } finally {
    const { count = 0, bytes = 0 } = runner.read ?? {};
    allowance.take('work', count / READS_PER_RECORD + bytes / BYTES_PER_RECORD);
  }
}

async function reserve(
  sender: CallSender,
  quotas: Quotas,
  changes: Drafted['changes'],
  read: ReadRows,
): Promise<Refused | undefined> {
  const { room, allowance } = sender;
  const userId = sender.author!;
  let [roomBytes, userBytes] = [0, 0];
  for (const [key, value] of changes) {
    // A row that cannot be read is not credited.
    const row = await read.get(key).catch(() => undefined);
    const bytes = value === null ? 0 : storedBytesOf({ key, value, headers: [] });
    const freed = row === undefined ? 0 : storedBytesOf(row);
    roomBytes += bytes - freed;
    userBytes += bytes - (row?.author === userId ? freed : 0);
  }
  if (Math.max(roomBytes, userBytes) <= 0) return undefined;
  const reservation = await quotas.reserve({ room, userId, roomBytes, userBytes, allowance });
  if ('reason' in reservation) return reservation;
  sender.onReserved(reservation);
  return undefined;
}
