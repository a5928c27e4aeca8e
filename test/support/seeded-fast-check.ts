/**
 * Replaces the library `fast-check` in the unit tests (vitest.config.ts), so that the property tests use the seed of
 * the test run. The seed comes from the environment variable TEST_SEED, or else is fixed.
 */
import { configureGlobal } from 'fast-check';

configureGlobal({ seed: Number(process.env['TEST_SEED'] ?? process.env['FIXED_SEED']) });

export * from 'fast-check';
