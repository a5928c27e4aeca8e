/** A dead-letter topic in memory, for tests. */
import type { DeadLetters } from '../archiver.ts';
import type { GivenUpRecords } from '../given-up.ts';

export class TestDeadLetters implements DeadLetters {
  state: 'unset' | 'writable' | 'failing' = 'unset';
  readonly letters: GivenUpRecords[] = [];

  isSet(): boolean {
    return this.state !== 'unset';
  }

  async write(letters: readonly GivenUpRecords[]): Promise<number> {
    if (this.state === 'failing') return 0;
    if (this.state === 'writable') this.letters.push(...letters);
    return letters.length;
  }
}
