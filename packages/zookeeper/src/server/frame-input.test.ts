import { expect, it } from 'vitest';
import { FrameInput } from './frame-input.ts';

const STREAM = Uint8Array.of(0, 0, 0, 2, 7, 8, 0, 0, 0, 0, 0, 0, 0, 1, 9);

it.each([1, 2, 3, 5, 7, 15])(
  'passes on one frame at a time from chunks of %d bytes that are used again',
  (size) => {
    const frames: number[][] = [];
    const input = new FrameInput({
      frameBytesMax: 10,
      onFrame: (frame) => void frames.push([...frame]),
    });
    const readOne = (): void => {
      const before = frames.length;
      if (input.canRead) input.readNext();
      expect(frames.length - before).toBeLessThanOrEqual(1);
    };
    for (let at = 0; at < STREAM.length; at += size) {
      const chunk = STREAM.slice(at, at + size);
      input.receive(chunk, readOne);
      chunk.fill(0xff);
    }
    while (input.canRead) readOne();
    expect(frames).toEqual([[7, 8], [], [9]]);
  },
);

it('counts the earlier parts of a frame as pending until the frame is passed on', () => {
  const input = new FrameInput({ frameBytesMax: 10, onFrame: () => {} });
  const pending: number[] = [];
  for (const chunk of [STREAM.slice(0, 5), STREAM.slice(5, 6), STREAM.slice(6, 10)])
    input.receive(chunk, () => {
      pending.push(input.pendingBytes);
      input.readNext();
    });
  expect(pending).toEqual([5, 6, 4]);
});
