import { sha256, type Blobs } from '@odradek/rooms/client/files';

/** A multiple of 3, so that base64 needs no padding between the steps. */
const BASE64_STEP_BYTES = 12_288;

export const BLOBS: Blobs = {
  async sha256(bytes) {
    // A page without https has no `subtle`.
    if (!globalThis.crypto?.subtle) return sha256(bytes);
    return new Uint8Array(await crypto.subtle.digest('SHA-256', bytes as BufferSource));
  },
  join: (parts, type = '') => new Blob(parts as BlobPart[], { type }),
  objectUrlOf: (blob) => URL.createObjectURL(blob as Blob),
  async dataUrlOf(blob, type) {
    const bytes = new Uint8Array(await blob.arrayBuffer());
    let url = `data:${type};base64,`;
    for (let start = 0; start < bytes.length; start += BASE64_STEP_BYTES)
      url += btoa(String.fromCharCode(...bytes.subarray(start, start + BASE64_STEP_BYTES)));
    return url;
  },
  revoke: (url) => (url.startsWith('blob:') ? URL.revokeObjectURL(url) : undefined),
};
