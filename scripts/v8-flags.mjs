// Flags for V8 in processes that run tests or simulations.

/**
 * Tests run much code only a few thousand times, and V8's optimizing compiler then costs more than it saves. With these
 * flags it starts later and inlines less, which saves a fifth of the processor time of a simulation. Later versions of
 * Node have a cheaper compiler for such code, and refuse the first flag.
 */
export const OPTIMIZE_LATER = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=1000000', '--max-inlined-bytecode-size-cumulative=400']
  : [];

/** The other cores are busy with other tests, and a test's process soon has a large heap anyway. */
export const COLLECT_LATER = ['--single-threaded-gc', '--initial-old-space-size=512'];
