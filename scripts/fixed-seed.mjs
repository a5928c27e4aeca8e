/**
 * The seed of all randomized tests, unless the environment variable TEST_SEED gives another. Any number would do. It is
 * fixed, so that the same code always gets the same verdict. Campaigns draw new seeds.
 */
export const FIXED_SEED = 244_262_411;
