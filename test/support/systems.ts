/**
 * Lets a test say that it needs something that not every operating system has. On such a system the test ends at once,
 * and the report lists it with the reason. This is the only way in which a test may be skipped (failure-report.ts).
 */
import { TestRunner } from 'vitest';

const skipUnless = (isPossible: boolean, reason: string): void => {
  if (isPossible) return;
  const test = TestRunner.getCurrentTest();
  if (test === undefined) throw new Error(`${reason}. Only a running test can say so`);
  test.context.skip(reason);
};

export const needsLinux = (what: string): void =>
  skipUnless(process.platform === 'linux', `needs Linux: ${what}`);

export const needsUnix = (what: string): void =>
  skipUnless(process.platform !== 'win32', `needs Linux or macOS: ${what}`);

/** Starts `unshare`. A user other than root gets the right to make namespaces inside a user namespace. */
export const UNSHARE: readonly [string, ...string[]] =
  process.getuid?.() === 0 ? ['unshare'] : ['unshare', '--user', '--map-root-user'];
