/** Decodes the file of an import, a piece at a time. */
import { isAscii, isUtf8 } from 'node:buffer';
import { encodingOf, isUnmarkedUtf16, looksLike } from '@odradek/node/text-encoding';
import type { Remarks } from './remarks.ts';

/** The encoding, the format and the header of a table are found in so much of the file. */
const START_BYTES = 64 * 1024;
/** The first bytes of a zip file, such as .xlsx or .ods, and of an .xls file. */
const WORKBOOKS = ['504b0304', 'd0cf11e0'];

export interface InputText {
  readonly start: string;
  /** What follows `start`. */
  readonly rest: AsyncIterable<string>;
}

/** Rejects, as `rest` does, with an Error that names the line and the likely encoding. */
export async function inputTextOf(
  chunks: AsyncIterable<Uint8Array>,
  encoding: string | undefined,
  remarks: Remarks,
): Promise<InputText> {
  const rest = decoded(withLongStart(chunks), encoding, remarks);
  return { start: (await rest.next()).value ?? '', rest };
}

export async function* piecesOf({
  start,
  rest,
}: InputText): AsyncGenerator<string, void, undefined> {
  yield start;
  yield* rest;
}

async function* withLongStart(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let start: Uint8Array | undefined = new Uint8Array();
  for await (const chunk of chunks) {
    if (start === undefined) yield chunk;
    else if ((start = Buffer.concat([start, chunk])).length >= START_BYTES) {
      yield start;
      start = undefined;
    }
  }
  if (start !== undefined) yield start;
}

async function* decoded(
  chunks: AsyncIterable<Uint8Array>,
  given: string | undefined,
  remarks: Remarks,
): AsyncGenerator<string, undefined, undefined> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let line = 1;
  for await (const chunk of chunks) {
    decoder ??= new TextDecoder(encodingIn(chunk, given), { fatal: true });
    let text: string;
    try {
      text = decoder.decode(chunk, { stream: true });
    } catch (cause) {
      const lenient = new TextDecoder(decoder.encoding).decode(chunk);
      // The chunk may begin within a character.
      const good = lenient.slice(0, lenient.indexOf('\ufffd', line === 1 ? 0 : 3) + 1);
      throw new Error(
        `line ${line + feedsIn(good)} is not ${decoder.encoding.toUpperCase()}. It looks like ${looksLike(chunk)}. Name its encoding, as in --encoding windows-1252`,
        { cause },
      );
    }
    // An encoding with one byte for each character takes any file, and makes "Ã©" of UTF-8's "é".
    if (!decoder.encoding.startsWith('utf-') && !isAscii(chunk) && isUtf8(chunk)) {
      const first = line + feedsIn(text.slice(0, text.search(/\P{ASCII}/u)));
      const doubt = `this looks like UTF-8, which --encoding ${given} would garble`;
      remarks.add('encoding', '', doubt, first);
    }
    line += feedsIn(text);
    yield text;
  }
  try {
    decoder?.decode();
  } catch (cause) {
    throw new Error(
      `line ${line} ends within a character: the file was cut short, or it needs --encoding`,
      { cause },
    );
  }
}

function encodingIn(start: Uint8Array, given: string | undefined): string {
  const signature = Buffer.from(start.subarray(0, 4)).toString('hex');
  if (WORKBOOKS.includes(signature))
    throw new Error('this is a workbook or a zip file: save the sheet as CSV');
  if (signature.startsWith('1f8b')) throw new Error(`this is ${looksLike(start)}`);
  const { name, markBytes } = encodingOf(start);
  if (markBytes > 0) return name;
  if (given === undefined && isUnmarkedUtf16(start))
    throw new Error(
      `this looks like ${looksLike(start)}: pass --encoding utf-16${start[0] === 0 ? 'be' : 'le'}`,
    );
  return given ?? name;
}

function feedsIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++;
  return count;
}
