/** Among peers, one server keeps a user's tally: the one that would own a room of that name. The others claim bytes there. */
import { routed } from '../peers/calls/api.ts';
import type { UsageOptions } from './stored-bytes.ts';

export type Release = () => void;

/** Returns undefined if the user has no space for the bytes. `pay` takes the work of counting. */
export type Reserve = (
  userId: string,
  bytes: number,
  pay: (work: number) => void,
) => Promise<Release | undefined>;

interface Claim {
  readonly userId: string;
  readonly bytes: number;
  /** Tells the caller that it has the bytes, and resolves when its write has ended. */
  readonly hold: (work: number) => Promise<void>;
}

/**
 * A claim is one call, which lasts as long as the write. So it needs no lease: it ends with a caller that dies, and is
 * repeated at the next keeper.
 */
export function atKeeper(options: UsageOptions, name: string, reserve: Reserve): Reserve {
  /** Returns the work that the caller has not paid yet. */
  async function keep({ userId, bytes, hold }: Claim): Promise<number> {
    let work = 0;
    const release = await reserve(userId, bytes, (more) => void (work += more));
    if (release === undefined) return work;
    await hold(work).finally(release);
    return 0;
  }
  const claim = routed(options, name, keep, ({ userId }) => ({
    to: { room: `user|${userId}` },
  }));

  return (userId, bytes, pay) =>
    new Promise((resolve, reject) => {
      let release: Release;
      const ended = new Promise<void>((end) => (release = end));
      const hold = (work: number): Promise<void> => {
        pay(work);
        resolve(release);
        return ended;
      };
      claim({ userId, bytes, hold })
        .then(pay)
        .then(() => resolve(undefined), reject);
    });
}
