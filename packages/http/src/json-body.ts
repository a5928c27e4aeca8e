/** Parses the JSON in the body of a request. */

const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf];

const strictDecoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export interface JsonBody {
  readonly value: unknown;
  /** Without the byte order mark, which programs on Windows put in front. */
  readonly bytes: Uint8Array;
}

/** Throws unless it is JSON in UTF-8. */
export function parseBody(body: Uint8Array): JsonBody {
  const hasMark = BYTE_ORDER_MARK.every((byte, at) => body[at] === byte);
  const bytes = hasMark ? body.subarray(BYTE_ORDER_MARK.length) : body;
  return { value: JSON.parse(strictDecoder.decode(bytes)), bytes };
}
