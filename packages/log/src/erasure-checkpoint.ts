/**
 * The file `erasure-checkpoint` contains an offset below which all deletion marks have had their effect. If the file is
 * missing or damaged, erasure reads the log from its start.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import type { LogContents } from './log-state.ts';
import { ERASURE_CHECKPOINT } from './names.ts';
import { asciiBytes, asciiText } from './text.ts';

export async function loadErasedOffset(log: LogContents): Promise<void> {
  const bytes = await log.ports.volume.readSmall(`${log.folder}/${ERASURE_CHECKPOINT}`);
  const match = bytes && /^0\n(\d{1,16}) \1\n$/.exec(asciiText(bytes));
  log.erasedOffset = offset(Number(match?.[1] ?? 0));
  await rewindErasure(log, log.logEndOffset);
}

/** The log must be flushed up to `to`. The offset is written twice, so that a damaged digit is noticed. */
export async function saveErasedOffset(log: LogContents, to: Offset): Promise<void> {
  const name = `${log.folder}/${ERASURE_CHECKPOINT}`;
  await log.ports.volume.replace(name, asciiBytes(`0\n${to} ${to}\n`));
  log.erasedOffset = to;
}

/** Call this before the offsets from `end` on can get other records. */
export async function rewindErasure(log: LogContents, end: Offset): Promise<void> {
  if (end < log.erasedOffset) await saveErasedOffset(log, end);
}
