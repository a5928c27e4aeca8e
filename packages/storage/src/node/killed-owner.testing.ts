/**
 * A test program that writes to a data folder in a loop until the test kills it. Each round appends to a log, syncs the
 * log, and stores the round number in a second file. After each round, the program prints the log's size and the round
 * number, which tells the test what data must survive.
 */
import { VolumeError } from '@odradek/ports';
import { openNodeVolume } from './index.ts';

/** The expected byte at a position of the log. */
export const byteAt = (position: number): number => (position * 31 + (position >>> 8) * 17) & 0xff;

export async function own(directory: string, print: (line: string) => void): Promise<never> {
  const volume = await openNodeVolume({ directory });
  const log = await volume.open('topic-0/0.log');
  /** The number of the last completed round. */
  let vote = Number(Buffer.from((await volume.readSmall('topic-0/vote')) ?? []).toString());
  let appended = log.sizeBytes;
  for (;;) {
    const calls = [];
    for (let i = 0; i < 8; i++) {
      const from = appended;
      const chunk = Uint8Array.from({ length: 1 + ((from * 7) % 9_000) }, (_, at) =>
        byteAt(from + at),
      );
      appended += chunk.length;
      calls.push(log.append([chunk]));
    }
    calls.push(log.sync(), volume.replace('topic-0/vote', Buffer.from(String(vote + 1))));
    await Promise.all(calls);
    vote += 1;
    print(`${appended} ${vote}`);
  }
}

const directory = process.argv[2];
if (directory !== undefined && process.argv[3] === 'own') {
  own(directory, (line) => process.stdout.write(`${line}\n`)).catch((error: unknown) => {
    process.stdout.write(`${error instanceof VolumeError ? error.kind : String(error)}\n`);
    process.exitCode = 1;
  });
}
