// The checks that need no build and run no test. `npm test` begins with them, and `npm run check` runs them too.
import { script, tool } from './stages.mjs';

export const CHEAP_CHECKS = [
  [
    'format, lint',
    [tool('oxfmt/bin/oxfmt', '--check'), tool('oxlint/bin/oxlint', '--deny-warnings')],
  ],
  ['types, configuration keys', [script('typecheck.mjs'), script('unread-keys.mjs')]],
  // The API reference is made from the declarations that the type check writes.
  [
    'generated pages, bundle size',
    [script('generate.mjs', '--check'), script('bundle-size.mjs', '--check')],
  ],
];
