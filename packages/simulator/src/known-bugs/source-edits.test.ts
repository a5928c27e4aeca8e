import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  ACTOR_BUGS,
  applyEdits,
  KNOWN_BUGS,
  occurrencesOf,
  DEVICE_BUGS,
  FILE_BUGS,
  RELEASE_BUGS,
  RESTORE_BUGS,
  ROOM_BUGS,
} from './index.ts';

const root = new URL('../../../../', import.meta.url);

const sourceOf = (file: string): string => {
  const url = new URL(file, root);
  return existsSync(url) ? readFileSync(url, 'utf8') : '';
};

function searchFor(bug: string): string {
  if (bug.startsWith('actors.')) return 'npm run campaign -- --minutes 1 --only actors';
  if (bug.startsWith('rooms.')) return 'npx vitest run --project system rooms/model/known-bugs';
  return `node scripts/mutants.mjs --only ${bug}`;
}

const howToAdapt = (bug: string, file: string, find: string, count: number): string => `
The simulator applies the known bug "${bug}" to ${file}
by replacing this code, which must occur once in the file and occurs ${count} times:

  ${find}

Your change to production code is probably right. Adapt the known bug to it: search for "${bug}" in
packages/simulator/src/known-bugs, and change \`file\`, \`find\` and \`replace\` of this edit.
Its \`what\` describes the bug.
Then check that the simulator still finds the bug: ${searchFor(bug)}
`;

describe('the source edits of the known bug', () => {
  it.each([
    ...KNOWN_BUGS,
    ...ACTOR_BUGS,
    ...ROOM_BUGS,
    ...RELEASE_BUGS,
    ...RESTORE_BUGS,
    ...DEVICE_BUGS,
    ...FILE_BUGS,
  ])('$name fit the production code', ({ name, edits }) => {
    expect(edits.length).toBeGreaterThan(0);
    for (const { file, find } of edits) {
      const count = occurrencesOf(find, sourceOf(file));
      if (count !== 1) expect.unreachable(howToAdapt(name, file, find, count));
    }
  });
});

describe('a source edit', () => {
  const edit = { file: 'a.ts', find: 'if (isOpen) close();', replace: 'if ($& === 1) open();' };

  it('replaces code whose lines are broken differently', () => {
    expect(applyEdits('x;\nif (isOpen)\n  close();\ny;', [edit])).toBe(
      'x;\nif ($& === 1) open();\ny;',
    );
  });

  it('fails if its code is missing or occurs twice', () => {
    expect(() => applyEdits('close();', [edit])).toThrow('a.ts has 0 times');
    expect(() => applyEdits(`${edit.find}\n${edit.find}`, [edit])).toThrow('a.ts has 2 times');
  });
});
