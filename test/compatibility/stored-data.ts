/** Reads the files in which the scripts of this folder have stored the data of an earlier version. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';

/** The contents in Base64, by path. */
export type StoredFiles = Readonly<Record<string, string>>;

export const storedData = async <Data>(name: string): Promise<Data> =>
  JSON.parse(
    String(brotliDecompressSync(await readFile(new URL(`${name}.json.br`, import.meta.url)))),
  ) as Data;

export async function unpack(files: StoredFiles, folder: string): Promise<void> {
  for (const [name, bytes] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), bytes, 'base64');
  }
}
