/** Finds the values in JSON lines or in a JSON array, also if that is one long line. */
import { JsonValues, type JsonText } from '../../produce/json-values.ts';
import { piecesOf, type InputText } from './input-text.ts';

const LINE_PART_LENGTH = 1024 * 1024;

export interface JsonItem extends JsonText {
  /** Its number within its line, from 1 on. */
  readonly item: number;
}

/** Throws an Error that names the line from which on the text cannot be JSON. */
export async function* jsonItemsOf(input: InputText): AsyncGenerator<JsonItem, void, undefined> {
  const values = new JsonValues();
  const found: JsonText[] = [];
  let [rest, waiting, lastLine, item] = ['', 0, 0, 0];
  function* after(step: () => void): Generator<JsonItem> {
    try {
      step();
    } finally {
      for (const { text, line } of found.splice(0)) {
        item = line === lastLine ? item + 1 : 1;
        lastLine = line;
        yield { text, line, item };
      }
    }
  }
  for await (const piece of piecesOf(input))
    yield* after(() => {
      const [first, ...lines] = piece.split('\n');
      rest += first;
      for (const line of lines) {
        values.add(rest, found);
        [rest, waiting] = [line, 0];
      }
      if (rest.length - waiting < LINE_PART_LENGTH) return;
      rest = values.addPart(rest, found);
      waiting = rest.length;
    });
  yield* after(() => {
    try {
      values.add(rest, found);
      values.end();
    } catch (cause) {
      throw new Error(`${(cause as Error).message}. Was the file cut short?`, { cause });
    }
  });
}
