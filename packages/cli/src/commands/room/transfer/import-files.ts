/** Stores the files to which imported records refer. It checks all of them before it stores any, and before the records are written. */
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { topicOrTable, type App } from '@odradek/rooms/app';
import type { FileContents } from '@odradek/rooms/file-contents';
import type { CarriedRecord } from '@odradek/rooms/operator';
import { fileKeyOf, type FileRef } from '@odradek/rooms/operator/files';
import { plural, printMessage } from '../../../output/messages.ts';
import { Progress } from '../../../output/progress.ts';
import { conditionOf, describeFile, openContents, type FilesAccess } from './attached-files.ts';
import { referencesIn } from './file-references.ts';
import type { ImportOptions } from './import-options.ts';

/** Their references are in memory. */
const FILES_MAX = 1_000_000;
const SHOWN_MAX = 20;

interface Wanted {
  readonly room: string;
  readonly file: FileRef;
}

export async function importFiles(
  access: FilesAccess,
  app: App,
  records: Iterable<CarriedRecord>,
  options: ImportOptions,
): Promise<void> {
  const { files: folder, allowMissingFiles = false, dryRun = false } = options;
  const say = (text: string): Promise<void> => printMessage(access.world, text);
  const { wanted, undeclared } = filesOf(app, records);
  for (const topic of undeclared)
    await say(
      `warning: records of ${topic} refer to files, which are left out because it declares no \`files\``,
    );
  if (wanted.length === 0) return;
  if (folder === undefined && allowMissingFiles)
    return say(
      `warning: the records refer to ${plural(wanted.length, 'file')}, which this import leaves out`,
    );

  const contents = await openContents(access, { ...options, writes: folder !== undefined });
  const pathOf = (file: FileRef): string => join(folder!, fileKeyOf(file));
  const added: Wanted[] = [];
  let missing = 0;
  for (const { room, file } of wanted) {
    if ((await contents.stateOf(room, file)).status === 'ready') continue;
    const condition = folder === undefined ? 'missing' : await conditionOf(pathOf(file), file);
    if (condition === 'whole') added.push({ room, file });
    else if (++missing <= SHOWN_MAX) await say(`${describeFile(room, file)} is ${condition}`);
  }
  if (missing > 0 && !allowMissingFiles)
    throw new Error(
      `the import lacks ${plural(missing, 'file')}: pass the export's folder as --files, or pass --allow-missing-files\nnothing was written`,
    );

  const progress = new Progress(access.world);
  try {
    for (const [at, each] of (dryRun ? [] : added).entries()) {
      progress.update(() => `imported ${at} of ${plural(added.length, 'file')}`);
      await store(contents, each, pathOf(each.file));
    }
  } finally {
    await progress.end();
  }
  const unchanged = wanted.length - added.length - missing;
  await say(
    `files: ${added.length} ${dryRun ? 'to add' : 'added'}, ${unchanged} unchanged, ${missing} missing`,
  );
}

function filesOf(
  app: App,
  records: Iterable<CarriedRecord>,
): { readonly wanted: readonly Wanted[]; readonly undeclared: ReadonlySet<string> } {
  const wanted = new Map<string, Wanted>();
  const undeclared = new Set<string>();
  for (const { room, topic, value } of records)
    for (const file of referencesIn(value)) {
      if (topicOrTable(app, topic)?.files?.length)
        wanted.set(fileKeyOf(file) + room, { room, file });
      else undeclared.add(topic);
      if (wanted.size > FILES_MAX)
        throw new Error(`the records refer to more than ${FILES_MAX} files: split the import`);
    }
  return { wanted: [...wanted.values()], undeclared };
}

async function store(contents: FileContents, { room, file }: Wanted, path: string): Promise<void> {
  const state = await contents.stateOf(room, file);
  // An import brings back the records of a deleted room, and so its files.
  if (state.status === 'gone') await contents.forgetErasure(room, file.id);
  const start = state.status === 'pending' ? state.offset : 0;
  const body = createReadStream(path, { start });
  const { status } = await contents.append(room, file, start, body).finally(() => body.destroy());
  if (status !== 'ready')
    throw new Error(`${describeFile(room, file)} has changed meanwhile: run the import again`);
}
