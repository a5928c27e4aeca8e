export const ALONE_TAG = 'alone';

/**
 * The options of a test that gives the product a timeout so short that a busy machine could miss it.
 * `npm run test:system` runs such tests last, one file at a time. List the file in scripts/suites.mjs.
 */
export const ALONE = { tags: [ALONE_TAG] };
