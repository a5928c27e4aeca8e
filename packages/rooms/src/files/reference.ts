/** The value by which a row or an event refers to a file. */

/** Refers to a file of one room. It is plain JSON: put it into a field that the topic lists in `files`. */
export interface FileRef {
  readonly id: string;
  /** Only this may be changed. With any other change, the reference names no file. */
  readonly name: string;
  /** The media type without parameters, such as `image/png`. It is what the uploader has claimed. */
  readonly type: string;
  /** In bytes. */
  readonly size: number;
  /** The SHA-256 of the SHA-256 digests of the file's blocks of 1 MiB, in hexadecimal digits. */
  readonly hash: string;
}

/** A server finds references in stored bytes by this text, whatever their schema. */
export const FILE_ID_PREFIX = 'odf1_';
export const FILE_NAME_LENGTH_MAX = 255;

const ID = /^odf1_[\da-f]{56}$/;
const HASH = /^[\da-f]{64}$/;
const MEDIA_TYPE = /^[\da-z][\w.+-]{0,126}\/[\da-z][\w.+-]{0,126}$/;

export const isFileId = (id: unknown): id is string => typeof id === 'string' && ID.test(id);

/** Whether a value has the form of a reference, for a schema such as `z.custom<FileRef>(isFileRef)`. */
export function isFileRef(value: unknown): value is FileRef {
  if (typeof value !== 'object' || value === null) return false;
  const { id, name, type, size, hash } = value as Record<keyof FileRef, unknown>;
  return (
    isFileId(id) &&
    typeof name === 'string' &&
    name.length <= FILE_NAME_LENGTH_MAX &&
    typeof type === 'string' &&
    type === fileTypeOf(type) &&
    Number.isSafeInteger(size) &&
    (size as number) >= 0 &&
    typeof hash === 'string' &&
    HASH.test(hash)
  );
}

/** The `type` of a reference for a content type. Browsers name none for many files. */
export function fileTypeOf(contentType: string | undefined): string {
  const type = (contentType ?? '').split(';', 1)[0]!.trim().toLowerCase();
  return MEDIA_TYPE.test(type) ? type : 'application/octet-stream';
}
