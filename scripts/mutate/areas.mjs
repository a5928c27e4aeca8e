// The code in which scripts/mutate.mjs plants bugs, and the tests that have to notice them.

/**
 * The paths are below packages/rooms/src. One that ends with a slash names all sources of a folder.
 *
 * @type {Record<string, string[]>}
 */
export const AREAS = {
  views: [
    'records/hidden-fields.ts',
    'server/admission/computed-values.ts',
    'server/admission/filled-fields.ts',
    'server/admission/hidden-names.ts',
    'server/admission/keep-hidden.ts',
    'server/admission/keep-unknown.ts',
    'server/admission/known-row.ts',
    'server/admission/made-up-values.ts',
    'server/admission/migrated-names.ts',
    'server/admission/migrated-rows.ts',
    'server/admission/migration-trials.ts',
    'server/admission/parent-fields.ts',
    'server/admission/parent-rows.ts',
    'server/admission/views.ts',
    'server/readers/ancestor-effect.ts',
    'server/readers/shown-events.ts',
    'server/server-code/user-reads.ts',
  ],
  digests: [
    'records/digest.ts',
    'server/readers/copy-comparison.ts',
    'server/readers/differing-ranges.ts',
    'server/readers/queries/check-query.ts',
    'server/readers/queries/copy-audit.ts',
    'server/readers/queries/loop-history.ts',
    'server/readers/queries/user-stamp.ts',
    'server/readers/queries/viewed-review.ts',
  ],
  rechecks: [
    'server/connections/page-login.ts',
    'server/log/control-channel.ts',
    'server/readers/queries/hidden-notice.ts',
    'server/readers/queries/persistence.ts',
    'server/rechecks/',
  ],
  rights: [
    'server/admission/authorize-call.ts',
    'server/admission/authorize-change.ts',
    'server/admission/authorize-child.ts',
    'server/admission/authorize-write.ts',
    'server/admission/orphans.ts',
    'server/bridges/adoption-guard.ts',
    'server/connections/membership.ts',
    'server/streams/rights.ts',
  ],
  erasure: ['server/erasure/'],
};

/** Filters for Vitest. Slower tests would notice more, but every survivor would have to pass them all. */
export const TESTS = [
  'packages/rooms/src/records/',
  'packages/rooms/src/server/',
  'packages/simulator/src/rooms/',
  'test/rooms/erasure-files.test.ts',
  'test/rooms/live-queries/',
  'test/rooms/model/releases/releases.test.ts',
];
