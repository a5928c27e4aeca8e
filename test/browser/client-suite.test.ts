import { inject } from 'vitest';
import { clientSuite } from '../client/suite/index.ts';
import { pageEnvironment } from './page-environment.ts';

declare module 'vitest' {
  interface ProvidedContext {
    isWholeClientSuite: boolean;
  }
}

clientSuite(pageEnvironment, inject('isWholeClientSuite') ? 'whole' : 'short');
