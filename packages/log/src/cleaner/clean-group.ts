import { asError } from '../errors.ts';
import { saveIndexes } from '../indexes.ts';
import { newSegment, retireRemoved, segmentEnd } from '../log-state.ts';
import type { LogState } from '../log-state.ts';
import { segmentFile } from '../names.ts';
import { LogFile } from '../open-files.ts';
import { unpadded } from '../padded-batch.ts';
import type { Segment } from '../segment.ts';
import type { AbortedTransaction } from '../transaction-index.ts';
import { abortedTransactions } from '../transactions.ts';
import { Output } from './output.ts';
import { closeSwap, commitSwap, moveIntoPlace } from './swap.ts';
import type { Round } from './round.ts';
import { lastBatches, remainingBatch } from './remaining-batch.ts';
import { walkSegment } from './round.ts';

/**
 * Compacts several adjacent segments into one new segment, which then replaces the old segments in the log. Returns the
 * size of the new segment.
 */
export const cleanGroup = (round: Round, group: readonly Segment[]): Promise<number> =>
  replaceGroup(round, group, (output) => writeCleaned(round, group, output));

/**
 * Replaces adjacent sealed segments with the batches that `write` adds, and returns their size. `write` returns the
 * aborted transactions of the new segment.
 */
export async function replaceGroup(
  { log, throttle }: Pick<Round, 'log' | 'throttle'>,
  group: readonly Segment[],
  write: (output: Output) => Promise<AbortedTransaction[]>,
): Promise<number> {
  const baseOffset = group[0]!.baseOffset;
  const file = new LogFile(
    segmentFile(log.folder, baseOffset, '.log.cleaned'),
    log.ports.volume,
    log.ports.resources.openFiles,
  );
  const cleaned = newSegment(log, { baseOffset, file, createdMs: group.at(-1)!.createdMs });
  try {
    const output = new Output(cleaned, log, throttle);
    await file.truncate(0);
    cleaned.beginIndexes();
    cleaned.aborted = await write(output);
    await output.finish();
    cleaned.completeTimeIndex();
    await file.sync();
    throttle.assertNotInterrupted();
  } catch (error) {
    // So far the only change is the cleaned file, which the next open would remove, too.
    await file.remove().catch(() => {});
    throw error;
  }
  try {
    await log.background.run(() => swapIn(log, group, cleaned));
  } catch (error) {
    // The files are in an intermediate state, which the next open resolves.
    log.writer.fail(asError(error));
    await retireRemoved(log, [file, ...group.map((segment) => segment.file)]);
    throw error;
  }
  return cleaned.sizeBytes;
}

async function writeCleaned(
  round: Round,
  group: readonly Segment[],
  output: Output,
): Promise<AbortedTransaction[]> {
  const { log, transactions } = round;
  transactions.retained = [];
  const lastOfProducer = lastBatches(log);
  for (const segment of group) {
    transactions.addAborted(
      await abortedTransactions(log, segment.baseOffset, segmentEnd(log, segment)),
    );
    await walkSegment(
      round,
      segment,
      (batch) => {
        const bytes = remainingBatch(round, unpadded(batch, log.ports), lastOfProducer);
        if (bytes !== undefined) output.add(bytes);
        return undefined;
      },
      () => output.drain(),
    );
  }
  return transactions.retained;
}

/**
 * After `commitSwap` the cleaned segment belongs to the log, and readers use it. Its bytes are moved into place
 * afterwards.
 */
async function swapIn(log: LogState, group: readonly Segment[], cleaned: Segment): Promise<void> {
  const { ports, folder } = log;
  const cleanedFile = cleaned.file;
  const target = group[0]!.file;
  const swap = {
    baseOffset: cleaned.baseOffset,
    sizeBytes: cleaned.sizeBytes,
    replaced: group.map((segment) => segment.baseOffset),
  };
  await commitSwap(ports, folder, swap);
  log.segments.splice(log.segments.indexOf(group[0]!), group.length, cleaned);
  log.generation++;
  log.tail.dropUpTo(group.at(-1)!);
  for (const segment of group) {
    ports.resources.indexes.dropped(segment);
    if (segment !== group[0]) log.snapshots.delete(segment.baseOffset);
  }
  await moveIntoPlace(
    ports,
    folder,
    swap,
    cleanedFile,
    target,
    group.slice(1).map((segment) => segment.file),
  );
  cleaned.file = target;
  await saveIndexes(log, cleaned);
  await closeSwap(ports, folder, cleanedFile);
  cleaned.isSealed = true;
  ports.resources.indexes.used(cleaned);
}
