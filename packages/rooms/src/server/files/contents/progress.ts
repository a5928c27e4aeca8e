/** What a file's objects say about its upload. An *attempt* ends when its bytes turn out not to fit the hash. */
import { PART_BYTES, nameOf, type Entry, type Part } from './layout.ts';

/** A listing is not atomic, so it could miss both a new mark and the one before it, if that were deleted at once. */
const REJECTIONS_KEPT = 8;

export interface Content {
  readonly tag: string;
  readonly size: number;
}

export interface Progress {
  readonly attempt: number;
  /** The whole parts from the first byte on, without a gap. */
  readonly parts: readonly Part[];
  /** What has arrived of the next part. */
  readonly tail: Part | undefined;
  readonly offset: number;
}

const partsOf = (entries: readonly Entry[], tag: string): readonly Part[] =>
  entries.filter((entry): entry is Part => entry.kind === 'part' && entry.tag === tag);

export const attemptOf = (entries: readonly Entry[], tag: string): number =>
  entries.reduce(
    (next, entry) =>
      entry.kind === 'rejected' && entry.tag === tag ? Math.max(next, entry.attempt + 1) : next,
    0,
  );

/** The last part does not count. If a crash has left it without a manifest, sending it again completes the file. */
export function progressOf(entries: readonly Entry[], { tag, size }: Content): Progress {
  const attempt = attemptOf(entries, tag);
  const longest = new Map<number, Part>();
  for (const part of partsOf(entries, tag)) {
    const isLonger = part.end > (longest.get(part.start)?.end ?? part.start);
    if (part.attempt === attempt && part.end < size && isLonger) longest.set(part.start, part);
  }
  const parts: Part[] = [];
  for (let start = 0; ; start += PART_BYTES) {
    const part = longest.get(start);
    if (part?.end === start + PART_BYTES) parts.push(part);
    else return { attempt, parts, tail: part, offset: part?.end ?? start };
  }
}

export function hasAll(entries: readonly Entry[], parts: readonly Part[]): boolean {
  const names = new Set(entries.map(nameOf));
  return parts.every((part) => names.has(nameOf(part)));
}

/** What was known before the entries were listed. */
export interface Known {
  /** All earlier attempts are rejected. */
  readonly attempt: number;
  readonly manifest: readonly Part[] | undefined;
}

/** The objects that no manifest names, and that none can come to name. */
export function wasteOf(entries: readonly Entry[], content: Content, known: Known): Entry[] {
  const { tag, size } = content;
  const { manifest } = known;
  const parts = partsOf(entries, tag);
  const { offset, attempt } = progressOf(entries, content);
  const named = new Set(manifest?.map(nameOf));
  // Only an upload that has verified the hash stores the last part, and it may be about to write its manifest.
  const verified = new Set(parts.filter(({ end }) => end === size).map((part) => part.attempt));
  const isWaste = (part: Part): boolean => {
    if (part.attempt === manifest?.[0]?.attempt) return !named.has(nameOf(part));
    const isTail = part.end < Math.min(size, part.start + PART_BYTES);
    if (isTail && part.attempt === attempt && part.end < offset) return true;
    return !verified.has(part.attempt) && (manifest !== undefined || part.attempt < known.attempt);
  };
  const isOldMark = (entry: Entry): boolean =>
    entry.kind === 'rejected' && entry.tag === tag && entry.attempt < attempt - REJECTIONS_KEPT;
  return [...parts.filter(isWaste), ...entries.filter(isOldMark)];
}
