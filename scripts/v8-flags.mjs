// Flags for V8 in processes that run tests.

/** The other cores are busy with other tests, and a test's process soon has a large heap anyway. */
export const COLLECT_LATER = ['--single-threaded-gc', '--initial-old-space-size=512'];
