/**
 * Encodes an ascending list of offsets as a short string: the first offset, followed by the distance from each offset
 * to the next. A run of n distances of 1 is written as -n. For example, the offsets from 170000 to 170999 become
 * `170000,-999`.
 */
export function pack(offsets: readonly number[]): string | readonly number[] {
  const parts: number[] = [];
  let before = 0;
  for (const [index, offset] of offsets.entries()) {
    // Offsets that do not rise are returned unchanged.
    if (offset <= before && index > 0) return offsets;
    const isNext = index > 0 && offset === before + 1;
    if (!isNext) parts.push(offset - before);
    else if (parts.at(-1)! < 0) parts.push(parts.pop()! - 1);
    else parts.push(-1);
    before = offset;
  }
  return parts.join();
}

export function unpack(text: string): readonly number[] {
  const offsets: number[] = [];
  let before = 0;
  for (const part of text === '' ? [] : text.split(',')) {
    const step = Number(part);
    if (step >= 0) offsets.push((before += step));
    else for (let left = step; left < 0; left += 1) offsets.push((before += 1));
  }
  return offsets;
}
