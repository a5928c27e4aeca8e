/** What only a page's call of a mutation has to pass: the versions, the room's list, the rate and the quotas. */
import { withVersion } from '@odradek/client/versions';
import { resultBytesOf } from '../log/sizes.ts';
import type { Calling, CallRunner, CallVerdict } from './mutations/call-runner.ts';
import type { ReadRows } from './mutations/read-rows.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import { ServerOutdated, type Refused, type Write } from '../log/writes/write.ts';
import type { Sender } from './authorize-write.ts';
import { checkVersion } from './gate.ts';
import { READS_PER_RECORD, reserveSpace, type FileGrowth, type Replacement } from './metering.ts';
import type { ChangedRow } from './mutations/validate-rows.ts';
import type { CallArrival } from './outside-reuses.ts';
import { refused, type SentWrite } from './validate-form.ts';

export type CallSender = Sender &
  Pick<Write, 'writer' | 'sequence' | 'room' | 'author' | 'hasEnded'> &
  Pick<Calling, 'keysProof'> &
  CallArrival;

/**
 * For a user who may read the room, unless `forbidden` is set for a call in a database. `runner` is undefined if the app
 * lacks the mutation. Rejects if the call has to wait.
 */
export async function authorizeCall(
  sender: CallSender,
  write: SentWrite,
  runner: CallRunner | undefined,
  forbidden?: Refused,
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
  checkVersion(app.topics.get(write.topic)!, write);
  if (version > (args.version ?? 1))
    throw new ServerOutdated(`this server has an earlier version of ${name}`);
  if (topic.name !== write.topic || !app.rulesOf(room)!.mutations?.has(name))
    return refused('NotAllowed', 'you may not call this mutation here');
  try {
    return await runner.decide({
      ...{ writer, sequence, room, author, allowance, user: await sender.user() },
      acceptedMs: write.acceptedMs,
      isRepeated: write.isRepeated,
      keysProof: sender.keysProof,
      forbidden,
      write,
      sender,
      hasEnded: () => sender.hasEnded,
      admitFiles: (files) => reserveSpace(sender, room, author!, [], 0, files),
      admit(rows, result, read, files) {
        const resultBytes = resultBytesOf(result);
        const bytes = rows.reduce((sum, { value }) => sum + (value?.length ?? 0), resultBytes);
        allowance.take('work', Math.max(0, rows.length - 1) + bytes / BYTES_PER_RECORD);
        const needsSpace = quotas !== undefined && (!quotas.areOnlyForFiles || files !== undefined);
        return needsSpace ? reserve(sender, rows, resultBytes, read, files) : undefined;
      },
    });
  } finally {
    const { reads = 0, bytes = 0 } = runner.read ?? {};
    allowance.take('work', reads / READS_PER_RECORD + bytes / BYTES_PER_RECORD);
  }
}

async function reserve(
  sender: CallSender,
  rows: readonly ChangedRow[],
  resultBytes: number,
  read: ReadRows,
  files: FileGrowth | undefined,
): Promise<Refused | undefined> {
  const replacements: Replacement[] = [];
  for (const { key, value, version } of rows)
    replacements.push({
      content: value === null ? undefined : { key, value, headers: withVersion([], version) },
      // A row that cannot be read is not credited.
      row: await read.get(key).catch(() => undefined),
    });
  return reserveSpace(sender, sender.room, sender.author!, replacements, resultBytes, files);
}
