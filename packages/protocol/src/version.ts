/** The version of Odradek. scripts/version.test.mjs checks that every package.json has the same. */
export const ODRADEK_VERSION = '0.4.0';
