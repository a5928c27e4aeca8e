/** Reads the files to which rows refer. */
import type { FileRef, RecordId } from '@odradek/rooms/operator';
import { inTable } from './place.ts';
import type { TableScope } from './place.ts';

/** A blob URL has the console's origin. So only types that cannot hold a script are kept, which excludes SVG. */
export const isPicture = ({ type }: FileRef): boolean =>
  /^image\/(png|jpeg|gif|webp|avif|bmp)$/.test(type);

export const isText = ({ type }: FileRef): boolean => /^text\/|[/+](json|xml)$/.test(type);

export interface FileSource {
  readonly scope: TableScope;
  readonly id: RecordId;
  readonly file: FileRef;
}

export async function readBlob(
  { scope, id, file }: FileSource,
  bytesMax: number,
  signal: AbortSignal,
): Promise<Blob> {
  const end = Math.min(file.size, bytesMax);
  const parts: Blob[] = [];
  for (let start = 0; start < end;) {
    signal.throwIfAborted();
    const bytes = await scope.data.fileBytes({ ...inTable(scope), id, file, start });
    if (bytes.length === 0) throw new Error('The server has only a part of this file.');
    parts.push(new Blob([bytes.slice(0, end - start)]));
    start += bytes.length;
  }
  return new Blob(parts, { type: isPicture(file) ? file.type : 'application/octet-stream' });
}

let lastPreview: Promise<unknown> = Promise.resolve();

/** Previews are read one after the other, so that they do not hold up the rows. Only those on the screen wait here. */
export function readPreview(
  source: FileSource,
  bytesMax: number,
  signal: AbortSignal,
): Promise<Blob> {
  const blob = lastPreview.then(() => readBlob(source, bytesMax, signal));
  lastPreview = blob.then(
    () => {},
    () => {},
  );
  return blob;
}
