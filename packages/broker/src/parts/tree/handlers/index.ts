import { openTreeSession } from './20100-open-tree-session.ts';
import { renewTreeSession } from './20101-renew-tree-session.ts';
import { closeTreeSession } from './20102-close-tree-session.ts';
import { readTree } from './20103-read-tree.ts';
import { writeTree } from './20104-write-tree.ts';
import { watchTree } from './20105-watch-tree.ts';

export const treeHandlers = [
  openTreeSession,
  renewTreeSession,
  closeTreeSession,
  readTree,
  writeTree,
  watchTree,
] as const;
