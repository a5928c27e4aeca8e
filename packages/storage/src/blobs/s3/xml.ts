/** Reads the XML in the answers of S3. */
import { XmlElement, parseXml } from '@rgrove/parse-xml';
import type { BlobInfo } from '@odradek/ports';
import { copyOf } from '../chunks.ts';

/** A page has up to 1,000 keys of up to 1 KiB. */
const XML_BYTES_MAX = 4 * 2 ** 20;

export interface Page {
  readonly objects: readonly BlobInfo[];
  /** The token that asks for the next page. */
  readonly next: string | undefined;
}

export async function pageIn(body: AsyncIterable<Uint8Array>): Promise<Page> {
  const root = await rootIn(body);
  if (root?.name !== 'ListBucketResult') throw new Error('the answer is no list of objects');
  const objects = childrenOf(root, 'Contents').map((item) => ({
    key: textOf(item, 'Key') ?? '',
    size: Number(textOf(item, 'Size')),
    modifiedMs: Date.parse(textOf(item, 'LastModified') ?? ''),
  }));
  if (objects.some(({ key, size, modifiedMs }) => key === '' || Number.isNaN(size + modifiedMs)))
    throw new Error('a listed object has no key, size or time');
  if (textOf(root, 'IsTruncated') !== 'true') return { objects, next: undefined };
  const next = textOf(root, 'NextContinuationToken');
  if (!next) throw new Error('the list is incomplete, and names no next page');
  return { objects, next };
}

/** Such as `NoSuchKey`. The rest of an error is dropped, because it may quote the request with its credentials. */
export async function errorCodeIn(body: AsyncIterable<Uint8Array>): Promise<string> {
  const root = await rootIn(body);
  const code = (root && textOf(root, 'Code')) ?? '';
  return /^[\w.]{1,64}$/.test(code) ? code : '';
}

/** Null if the body is no XML, as the page of a proxy may be. */
async function rootIn(body: AsyncIterable<Uint8Array>): Promise<XmlElement | null> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > XML_BYTES_MAX) throw new Error('the answer is too long');
    chunks.push(chunk);
  }
  try {
    return parseXml(new TextDecoder().decode(copyOf(chunks))).root;
  } catch {
    return null;
  }
}

const childrenOf = ({ children }: XmlElement, name: string): XmlElement[] =>
  children.filter((it): it is XmlElement => it instanceof XmlElement && it.name === name);

const textOf = (parent: XmlElement, name: string): string | undefined =>
  childrenOf(parent, name)[0]?.text;
