/** Passes an owner's frames on to a page. Those that come in bulk are not parsed. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { LENGTHS_BYTES, readLength } from '../../../wire/frames.ts';
import type { FromServer } from '../../../wire/messages.ts';
import type { Output } from '../../connections/output.ts';

const RECORDS = /* @__PURE__ */ utf8Encode('{"type":"records","id":');
const SIGNAL = /* @__PURE__ */ utf8Encode('{"type":"signal"');
const MEMBERS = /* @__PURE__ */ utf8Encode('{"type":"members"');
const DIGIT_0 = 0x30;

export interface FrameObserver {
  onRecords(id: number): void;
  /** Returns whether the page gets it. */
  onMessage(message: FromServer): boolean;
}

/** What was one message stays one, because a page shows the answers of its queries together. Throws at half a frame. */
export function passFrames(frames: Uint8Array, observer: FrameObserver, output: Output): void {
  let from = 0;
  for (let at = 0, end; at < frames.length; at = end) {
    const start = at + LENGTHS_BYTES;
    const bodyStart = start + readLength(frames, at);
    end = bodyStart + readLength(frames, at + 4);
    if (!(end <= frames.length)) throw new Error("a room's server has sent a part of a frame");
    if (hasAt(frames, start, RECORDS)) observer.onRecords(numberAt(frames, start + RECORDS.length));
    else if (hasAt(frames, start, SIGNAL) || hasAt(frames, start, MEMBERS)) continue;
    else if (!observer.onMessage(JSON.parse(utf8Decode(frames, start, bodyStart)) as FromServer)) {
      if (at > from) output.sendFrames(frames.subarray(from, at));
      from = end;
    }
  }
  if (from < frames.length) output.sendFrames(from === 0 ? frames : frames.subarray(from));
}

function hasAt(bytes: Uint8Array, at: number, wanted: Uint8Array): boolean {
  for (let index = 0; index < wanted.length; index++)
    if (bytes[at + index] !== wanted[index]) return false;
  return true;
}

function numberAt(bytes: Uint8Array, at: number): number {
  let number = 0;
  for (let digit; (digit = bytes[at++]! - DIGIT_0) >= 0 && digit <= 9;)
    number = 10 * number + digit;
  return number;
}
