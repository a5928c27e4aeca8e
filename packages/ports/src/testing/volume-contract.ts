/**
 * The test suite for all implementations of the storage interface `Volume`. It checks the rules in ../volume.ts. The
 * test file of an implementation calls `volumeContract` with a function that opens a volume. The tests themselves are
 * in volume/, with one file each for appends, reads, crashes and so on.
 */
import { afterEach, beforeEach, describe } from 'vitest';
import { testAppends } from './volume/appends.ts';
import { testCrashes } from './volume/crashes.ts';
import { testDeviceFailures } from './volume/device-failures.ts';
import { testNames } from './volume/names.ts';
import { testOwners } from './volume/owners.ts';
import { testReads } from './volume/reads.ts';
import { testSmallFiles } from './volume/small-files.ts';
import { VolumeSubject, type VolumeSetup } from './volume/subject.ts';
import { testSyncs } from './volume/syncs.ts';

/** Registers the tests. `setup` is called before each test. */
export function volumeContract(
  name: string,
  setup: () => Promise<VolumeSetup> | VolumeSetup,
): void {
  describe(`the ${name} volume`, () => {
    const subject = new VolumeSubject(setup);
    beforeEach(() => subject.begin());
    afterEach(() => subject.end());
    testAppends(subject);
    testReads(subject);
    testSyncs(subject);
    testNames(subject);
    testSmallFiles(subject);
    testOwners(subject);
    testDeviceFailures(subject);
    testCrashes(subject);
  });
}
