import { Zero } from '@rocicorp/zero';
import { queries, schema } from './zero-shared.js';

const zero = new Zero({ schema, cacheURL: location.origin, userID: 'ann', auth: 'ann' });
zero.materialize(queries.newest()).addListener(window.show);
