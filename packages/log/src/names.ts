/** The names of the files in the folder of a partition. Most names are the same as in Kafka. */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import type { FileEntry, Volume } from '@odradek/ports';

export const LEADER_EPOCHS = 'leader-epoch-checkpoint';
export const PARTITION_METADATA = 'partition.metadata';
/** Not a Kafka file. It exists while a compacted segment replaces older segments, or erasure replaces batches. */
export const SWAP = 'compaction-swap';
/**
 * Not a Kafka file. It is empty, and exists while the log may lack acknowledged records, because the end of the log was
 * cut when it was opened.
 */
export const INCOMPLETE = 'incomplete';
/** Not a Kafka file. See erasure-checkpoint.ts. */
export const ERASURE_CHECKPOINT = 'erasure-checkpoint';

export type SegmentSuffix =
  | '.log'
  | '.index'
  | '.timeindex'
  | '.txnindex'
  | '.snapshot'
  | '.log.cleaned'
  | '.owners'
  | '.patched';

/** Not Kafka's files. They exist only on a volume that can overwrite. */
export const ERASURE_SUFFIXES = ['.owners', '.patched'] as const;

/** The files that describe the bytes of a segment, and go when these change. */
export const derivedSuffixes = (volume: Volume): readonly SegmentSuffix[] => [
  '.index',
  '.timeindex',
  '.txnindex',
  ...(volume.overwrite === undefined ? [] : ERASURE_SUFFIXES),
];

export const folderOf = (topic: string, partition: number): string => `${topic}-${partition}`;

/** File names contain the offset with twenty digits, so that they sort in offset order. */
export function segmentFile(folder: string, baseOffset: Offset, suffix: SegmentSuffix): string {
  return `${folder}/${String(baseOffset).padStart(20, '0')}${suffix}`;
}

export interface SegmentFiles {
  readonly baseOffset: Offset;
  /** File sizes. Undefined means that the file does not exist. */
  log?: number;
  index?: number;
  timeIndex?: number;
  txnIndex?: number;
  hasErasureFiles?: true;
}

/** The files in the folder of a partition, sorted by kind. */
export interface FolderFiles {
  /** Ordered by base offset. Entries without a .log file are orphans. */
  readonly segments: SegmentFiles[];
  /** Offsets of the producer snapshots, in ascending order. */
  readonly snapshots: Offset[];
  /** Output of an interrupted compaction. */
  readonly cleaned: Offset[];
  readonly hasSwap: boolean;
  readonly hasLeaderEpochs: boolean;
  readonly hasMetadata: boolean;
  readonly hasErasureCheckpoint: boolean;
  readonly isIncomplete: boolean;
}

const segmentName =
  /^(\d{20})(\.log|\.index|\.timeindex|\.txnindex|\.snapshot|\.log\.cleaned|\.owners|\.patched)$/;

/** Ignores files with unknown names. */
export function sortedFiles(folder: string, entries: readonly FileEntry[]): FolderFiles {
  const segments = new Map<Offset, SegmentFiles>();
  const snapshots: Offset[] = [];
  const cleaned: Offset[] = [];
  const small = new Set<string>();
  for (const { name, sizeBytes } of entries) {
    if (!name.startsWith(`${folder}/`)) continue;
    const match = segmentName.exec(name.slice(folder.length + 1));
    if (match === null) {
      small.add(name.slice(folder.length + 1));
      continue;
    }
    const baseOffset = offset(Number(match[1]));
    const suffix = match[2] as SegmentSuffix;
    if (suffix === '.snapshot') snapshots.push(baseOffset);
    else if (suffix === '.log.cleaned') cleaned.push(baseOffset);
    else {
      let files = segments.get(baseOffset);
      if (files === undefined) segments.set(baseOffset, (files = { baseOffset }));
      if (suffix === '.log') files.log = sizeBytes;
      else if (suffix === '.index') files.index = sizeBytes;
      else if (suffix === '.timeindex') files.timeIndex = sizeBytes;
      else if (suffix === '.txnindex') files.txnIndex = sizeBytes;
      else files.hasErasureFiles = true;
    }
  }
  const rising = (a: number, b: number): number => a - b;
  return {
    segments: [...segments.values()].sort((a, b) => a.baseOffset - b.baseOffset),
    snapshots: snapshots.sort(rising),
    cleaned: cleaned.sort(rising),
    hasSwap: small.has(SWAP),
    hasLeaderEpochs: small.has(LEADER_EPOCHS),
    hasMetadata: small.has(PARTITION_METADATA),
    hasErasureCheckpoint: small.has(ERASURE_CHECKPOINT),
    isIncomplete: small.has(INCOMPLETE),
  };
}
