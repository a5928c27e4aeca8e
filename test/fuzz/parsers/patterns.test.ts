/** Compiles damaged subscription patterns, and compares them with a topic's name. */
import { PATTERN_LENGTH_MAX } from '../../../packages/coordinator/src/patterns/pattern-engine.ts';
import { PatternError } from '../../../packages/coordinator/src/patterns/pattern-error.ts';
import { TopicPattern } from '../../../packages/coordinator/src/patterns/topic-pattern.ts';
import { fuzz } from '../harness/fuzz.ts';
import { patterns } from '../inputs/patterns.ts';

fuzz({
  name: 'the compiler of subscription patterns',
  ...patterns,
  run(text) {
    new TopicPattern(text).matches('orders-a.b');
    return 'accepted';
  },
  isRefusal: (error) => error instanceof PatternError,
  // A short pattern may have the largest program.
  budget: { allocatedBytes: 32 * 1024 * 1024, processorMs: 300 },
  sizeMax: PATTERN_LENGTH_MAX,
});
