/**
 * Converts record keys and values from bytes to text for display in the web console. The text is only ever inserted
 * into DOM text nodes, never parsed as HTML.
 */
export type Format = 'auto' | 'text' | 'json' | 'hex';
export const formats: readonly Format[] = ['auto', 'text', 'json', 'hex'];

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lenient = new TextDecoder('utf-8', { ignoreBOM: true });
/** Control characters except tab, line feed and carriage return. */
const CONTROL = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/;
const HEX_LINE_BYTES = 16;
/** Deeper levels of JSON stay on one line, because the size of their indentation grows with the square of the depth. */
const INDENTED_DEPTH_MAX = 32;
/** JSON is not indented if that would add more lines than this. */
const INDENTED_LINES_MAX = 50_000;

/** Returns undefined if the bytes are not text. With `isCut`, the last character may be incomplete. */
export const asText = (bytes: Uint8Array, isCut = false): string | undefined => {
  try {
    // With `stream`, a decoder keeps an incomplete character for its next call. So this needs a new decoder.
    const text = isCut
      ? new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: true })
      : strict.decode(bytes);
    return CONTROL.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
};

/** Formats bytes as one line for a list. */
export const asLine = (bytes: Uint8Array, isCut: boolean): string => {
  const text = asText(bytes, isCut);
  const line =
    text === undefined
      ? `0x${hexOf(bytes, '')}`
      : text.replaceAll(/\r\n|\r|\n/g, '⏎').replaceAll('\t', ' ');
  return isCut ? `${line}…` : line;
};

export interface Decoded {
  readonly format: Exclude<Format, 'auto'>;
  readonly text: string;
  /** Why the chosen format could not be used. */
  readonly warning?: string;
}

/** 'auto' detects JSON and text. Other data becomes a hex dump. With `isCut`, the bytes are only the beginning. */
export const decode = (bytes: Uint8Array, format: Format, isCut = false): Decoded => {
  const text = asText(bytes, isCut);
  if (format === 'hex' || (format === 'auto' && text === undefined)) return dump(bytes);
  if (format === 'text')
    return {
      format,
      text: text ?? lenient.decode(bytes),
      ...(text === undefined && { warning: 'Not valid UTF-8 text' }),
    };
  const json = text === undefined ? undefined : indented(text);
  if (json !== undefined) return { format: 'json', text: json };
  const plain = text === undefined ? dump(bytes) : { format: 'text' as const, text };
  return format === 'json' ? { ...plain, warning: 'Not valid JSON' } : plain;
};

/** Indents objects and lists. Single numbers and words are shown as text. Long numbers keep their digits. */
const indented = (text: string): string | undefined => {
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  return indentJson(text);
};

/** Works on the text, because JSON.parse would change numbers beyond 2^53. */
export const indentJson = (json: string): string => {
  let depth = 0;
  let lines = 0;
  /** The line break in a list or an object at `level`. */
  const line = (level: number): string => {
    if (level > INDENTED_DEPTH_MAX) return '';
    lines += 1;
    return lines > INDENTED_LINES_MAX ? '' : `\n${'  '.repeat(depth)}`;
  };
  const text = json.replaceAll(
    /("[^"\\]*(?:\\.[^"\\]*)*")|\s+|[[{]\s*[\]}]|[[{]|[\]}]|,|:/g,
    (part: string, string?: string) => {
      if (string !== undefined) return string;
      if (/^\s+$/.test(part)) return '';
      if (/^[[{]\s*[\]}]$/.test(part)) return part.replaceAll(/\s/g, '');
      if (part === '[' || part === '{') {
        depth += 1;
        return part + line(depth);
      }
      if (part === ']' || part === '}') {
        depth -= 1;
        return line(depth + 1) + part;
      }
      return part === ',' ? part + line(depth) : ': ';
    },
  );
  return lines > INDENTED_LINES_MAX ? json : text;
};

const hexOf = (bytes: Uint8Array, between: string): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(between);

/** Lines of a hex dump: position, bytes, ASCII characters. */
const dump = (bytes: Uint8Array): Decoded => {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += HEX_LINE_BYTES) {
    const part = bytes.subarray(at, at + HEX_LINE_BYTES);
    const ascii = Array.from(part, (byte) =>
      byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·',
    ).join('');
    lines.push(
      `${at.toString(16).padStart(6, '0')}  ${hexOf(part, ' ').padEnd(HEX_LINE_BYTES * 3 - 1)}  ${ascii}`,
    );
  }
  return { format: 'hex', text: lines.join('\n') };
};
