/** The code for subscription patterns, for hosts that cannot let the broker import it on demand. */
export { createPatternEngine } from '@odradek/coordinator/pattern-engine';
