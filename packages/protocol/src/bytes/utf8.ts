/**
 * Converts strings to UTF-8 and back in plain JavaScript. The conversion is optimized for short, mostly ASCII strings,
 * such as names. TextEncoder and TextDecoder are not used, because they are APIs of Node and browsers, not part of the
 * JavaScript language.
 *
 * V8 has many kinds of strings, and the loops here meet all of them. It would then look up `text.length` and
 * `text.charCodeAt` for each character, which doubles the time. So the loops do not read a property of the text.
 */

const REPLACEMENT = 0xfffd;
/** Arguments of one call of String.fromCharCode. Engines limit their number. */
const UNITS_PER_CALL = 4096;

/** The arrays for such arguments by their length, because one needs eight times the memory of its text. */
const reused: (number[] | undefined)[] = [];
const REUSED_MAX = 512;

/** The number of bytes of `text` in UTF-8. */
export function utf8Length(text: string): number {
  const units = text.length;
  if (units > 0 && typeof text !== 'string') throw new TypeError('expected a string');
  let length = units;
  for (let i = 0; i < units; i++) {
    const unit = String.prototype.charCodeAt.call(text, i);
    if (unit < 0x80) continue;
    if (unit < 0x800) {
      length += 1;
    } else {
      length += 2;
      // A surrogate pair has four bytes.
      if (isHighSurrogate(unit) && isLowSurrogate(text.charCodeAt(i + 1))) i++;
    }
  }
  return length;
}

/**
 * Writes `text` into `target` from `position` on and returns the position after the text. `target` must be large
 * enough. An unpaired surrogate becomes U+FFFD.
 */
export function utf8Write(text: string, target: Uint8Array, position: number): number {
  const units = text.length;
  for (let i = 0; i < units; i++) {
    let point = String.prototype.charCodeAt.call(text, i);
    if (point < 0x80) {
      target[position++] = point;
      continue;
    }
    if (point < 0x800) {
      target[position++] = 0xc0 | (point >> 6);
      target[position++] = 0x80 | (point & 0x3f);
      continue;
    }
    if (isHighSurrogate(point) && isLowSurrogate(text.charCodeAt(i + 1))) {
      point = 0x10000 + ((point & 0x3ff) << 10) + (text.charCodeAt(++i) & 0x3ff);
      target[position++] = 0xf0 | (point >> 18);
      target[position++] = 0x80 | ((point >> 12) & 0x3f);
    } else {
      if ((point & 0xf800) === 0xd800) point = REPLACEMENT;
      target[position++] = 0xe0 | (point >> 12);
    }
    target[position++] = 0x80 | ((point >> 6) & 0x3f);
    target[position++] = 0x80 | (point & 0x3f);
  }
  return position;
}

export function utf8Encode(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Length(text));
  utf8Write(text, bytes, 0);
  return bytes;
}

/**
 * Never fails. Invalid UTF-8 becomes U+FFFD, once for each maximal invalid part, as the WHATWG Encoding standard
 * requires.
 */
export function utf8Decode(bytes: Uint8Array, start = 0, end = bytes.length): string {
  let i = start;
  while (i < end && bytes[i]! < 0x80) i++;
  if (i === end && end - start <= UNITS_PER_CALL) {
    // oxlint-disable-next-line no-new-array -- a growing array would need three times the memory
    const ascii = reused[end - start] ?? new Array<number>(end - start);
    if (end - start < REUSED_MAX) reused[end - start] = ascii;
    for (i = start; i < end; i++) ascii[i - start] = bytes[i]!;
    return String.fromCharCode.apply(null, ascii);
  }
  let text = '';
  let units: number[] = [];
  const asciiEnd = i;
  for (i = start; i + UNITS_PER_CALL <= asciiEnd; i += UNITS_PER_CALL)
    text += String.fromCharCode.apply(null, bytes.subarray(i, i + UNITS_PER_CALL) as never);
  while (i < end) {
    const lead = bytes[i++]!;
    if (lead < 0x80) {
      units.push(lead);
    } else {
      const rest = continuationsOf(lead);
      let point = rest === 0 ? REPLACEMENT : lead & (0x3f >> rest);
      for (let k = 0; k < rest; k++) {
        const next = i < end ? bytes[i]! : 0;
        if ((next & 0xc0) !== 0x80 || (k === 0 && !mayFollow(lead, next))) {
          point = REPLACEMENT;
          break;
        }
        point = (point << 6) | (next & 0x3f);
        i++;
      }
      if (point < 0x10000) units.push(point);
      else units.push(0xd7c0 + (point >> 10), 0xdc00 | (point & 0x3ff));
    }
    if (units.length >= UNITS_PER_CALL) {
      text += String.fromCharCode.apply(null, units);
      units = [];
    }
  }
  return text + String.fromCharCode.apply(null, units);
}

/** Number of bytes that follow a lead byte; 0 for a byte that cannot be a lead byte. */
function continuationsOf(lead: number): 0 | 1 | 2 | 3 {
  if (lead < 0xc2 || lead > 0xf4) return 0;
  if (lead < 0xe0) return 1;
  return lead < 0xf0 ? 2 : 3;
}

/**
 * Refuses overlong encodings, surrogates and code points above U+10FFFF. The second byte reveals them (Unicode, table
 * 3-7).
 */
function mayFollow(lead: number, second: number): boolean {
  switch (lead) {
    case 0xe0:
      return second >= 0xa0;
    case 0xed:
      return second < 0xa0;
    case 0xf0:
      return second >= 0x90;
    case 0xf4:
      return second < 0x90;
    default:
      return true;
  }
}

const isHighSurrogate = (unit: number): boolean => (unit & 0xfc00) === 0xd800;
const isLowSurrogate = (unit: number): boolean => (unit & 0xfc00) === 0xdc00;

/** Whether `utf8Decode` would replace nothing. */
export function isUtf8(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) {
    const lead = bytes[i]!;
    if (lead < 0x80) continue;
    const end = i + continuationsOf(lead);
    if (end === i || end >= bytes.length || !mayFollow(lead, bytes[i + 1]!)) return false;
    while (i < end) if ((bytes[++i]! & 0xc0) !== 0x80) return false;
  }
  return true;
}
