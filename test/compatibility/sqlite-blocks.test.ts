/** A store whose file has blocks is converted, and loses no entry on the way. */
import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  filesIn,
  openIn,
  temporaryFolder,
  withJobs,
  type Files,
} from '../../packages/node/src/rooms/sqlite/folder.testing.ts';
import { entriesOf } from './sqlite-blocks/entries.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const stored = await storedData<Record<string, StoredFiles>>('sqlite-blocks-2050c415');
const stepBytes = 50_000;

/** The time of the file is that of the original, as after a kill. */
function folderWith(files: Files): string {
  const directory = temporaryFolder(files);
  utimesSync(join(directory, 'a.sqlite'), 1, 1);
  return directory;
}

const filesOf = (stage: string): Files =>
  Object.fromEntries(
    Object.entries(stored[stage]!).map(([name, text]) => [name, Buffer.from(text, 'base64')]),
  );

/** Opens the table, and returns which of its writes it has. */
async function turnIn(directory: string, options = {}): Promise<number | 'empty' | 'mixed'> {
  const engine = await openIn(directory, { stepBytes, ...options });
  const table = await engine.open('a');
  const found: string[] = [];
  for (let from = '', some; (some = table.scan({ from, to: 'z', count: 500 })).length > 0;) {
    found.push(...some.map(([key, value]) => key + Buffer.from(value)));
    from = `${some.at(-1)![0]}\u0001`;
  }
  await engine.close();
  expect(engine.warnings).toHaveLength(found.length === 0 ? 1 : 0);
  expect(Object.keys(filesIn(directory))).toEqual(found.length === 0 ? [] : ['a.sqlite']);
  const isTurn = (turn: number): boolean =>
    found.join() === String(entriesOf(turn).map((it: unknown[]) => it.join('')));
  return found.length === 0 ? 'empty' : ([1, 2].find(isTurn) ?? 'mixed');
}

it.each([
  ['atRest', 2],
  ['writing', 1],
  ['copying', 2],
])('keeps all entries of a file that was left %s', async (stage, turn) => {
  const directory = folderWith(filesOf(stage));
  expect([await turnIn(directory), await turnIn(directory)]).toEqual([turn, turn]);
});

it('goes on after a kill, and begins again if the old file has changed since', async () => {
  const directory = folderWith(filesOf('atRest'));
  const kills: Files[] = [];
  let commits = 0;
  const load = withJobs((job, writer) => {
    if (job.type === 'checkpoint' && ++commits % 3 === 0) kills.push(filesIn(directory));
    return writer(job);
  });
  await turnIn(directory, { load });
  const all = commits;
  const [early, late] = kills.splice(0);
  commits = 0;
  expect(await turnIn(folderWith(late!), { load })).toBe(2);
  expect(commits).toBeLessThan(all - 3);
  const rolledBack = { ...early, 'a.sqlite': filesOf('writing')['a.sqlite']! };
  expect(await turnIn(temporaryFolder(rolledBack))).toBe(1);
});

it('leaves the file as it is on a full disk, and says what it needs', async () => {
  const directory = folderWith(filesOf('atRest'));
  let commitsLeft = 2;
  const load = withJobs((job, writer) =>
    job.type === 'exec' && job.sql === 'commit' && commitsLeft-- === 0
      ? Promise.reject(new Error('database or disk is full'))
      : writer(job),
  );
  const engine = await openIn(directory, { stepBytes, load });
  await expect(engine.open('a')).rejects.toThrow(/about 1 MB of free space: .* is full/);
  expect(Object.keys(filesIn(directory))).toEqual(['a.sqlite']);
  expect((await engine.open('a')).get('key-é10001')).toHaveLength(1);
  await engine.close();
});

it('begins empty if a block is damaged, or the WAL of a write is lost', async () => {
  const damaged = filesOf('atRest');
  damaged['a.sqlite']![damaged['a.sqlite']!.indexOf('key-é12001') + 20]! ^= 1;
  const { 'a.sqlite-wal': _, ...copying } = filesOf('copying');
  for (const files of [damaged, copying]) expect(await turnIn(folderWith(files))).toBe('empty');
});
