/**
 * Names the group of a server. Servers that could not work together form separate groups, so all that the name depends on can
 * change in a rolling deploy.
 */
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import type { App } from '../../../app/rules.ts';
import type { PeerKey } from '../link/peer-key.ts';
import type { PeerOptions } from './api.ts';
import type { GroupMark, VariableMarks } from './other-groups.ts';
import { releaseOf } from './release.ts';

/**
 * Of everything that peers tell each other, and of what an owner can be trusted to do with it. An owner of version 1 lets
 * fields through a view that the schema lacks, and places rows in an index by their stored values. A server of version 2 does not
 * say whom it reaches.
 */
const PROTOCOL_VERSION = 3;
const MARK_BYTES = 6;
const RELEASE_MARK_LENGTH = 12;

export function marksOf(
  key: PeerKey,
  shareCount: number,
  app: App,
  { build, variables = {} }: PeerOptions,
): { readonly group: GroupMark; readonly variables: VariableMarks } {
  const markOf = (purpose: string, text: string): string =>
    bytesToHex(key.sign(purpose, utf8Encode(text)).subarray(0, MARK_BYTES));
  const release = releaseOf(app, build);
  // The release's digest has no key, so a value that was part of it could be guessed.
  const marked = Object.keys(variables)
    .sort()
    .map((name) => [name, markOf('variable', `${name}=${variables[name]}`)] as const);
  const suffix = markOf('group', [PROTOCOL_VERSION, shareCount, release, ...marked].join(' '));
  const releaseMark = release.slice(0, RELEASE_MARK_LENGTH);
  return {
    group: [suffix, PROTOCOL_VERSION, shareCount, releaseMark, markOf('key', '')],
    variables: Object.fromEntries(marked),
  };
}
