/** Finds the values in JSON lines, in a JSON array, or in the object or array at a path, also if the file is one long line. */
import { quoted } from './bad-line.ts';
import { piecesOf, type InputText } from './input-text.ts';
import { JsonValueScanner, type JsonLimits } from './json-value-scanner.ts';

export interface JsonItem {
  readonly value: Pick<JsonValueScanner, 'text' | 'problem' | 'fields' | 'ownFields'>;
  readonly line: number;
  /** Its number within its line, from 1 on. */
  readonly item: number;
  /** Only with a path: its name in the object there, or its index in the array. */
  readonly name: string | number | undefined;
}

/** An object or an array that contains items, or lies on the path to them. */
interface Container {
  readonly line: number;
  readonly isArray: boolean;
  /** Of the value that comes next. Undefined while an object waits for a name. */
  name: string | number | undefined;
}

/** Throws an Error that names the line from which on the text cannot be JSON. */
export async function* jsonItemsOf(
  input: InputText,
  limits: JsonLimits,
  path?: readonly string[],
): AsyncGenerator<JsonItem, void, undefined> {
  const finder = new ItemFinder(limits, path);
  for await (const piece of piecesOf(input)) yield* finder.itemsIn(piece);
  yield* finder.end();
}

class ItemFinder {
  readonly #limits: JsonLimits;
  readonly #path: readonly string[] | undefined;
  readonly #open: Container[] = [];
  #scanner: JsonValueScanner | undefined;
  #line = 1;
  #last = { line: 0, item: 0 };
  /** How many containers of items have begun. */
  #listCount = 0;

  constructor(limits: JsonLimits, path: readonly string[] | undefined) {
    this.#limits = limits;
    this.#path = path;
  }

  *itemsIn(piece: string): Generator<JsonItem, void, undefined> {
    for (let at = 0; at < piece.length;) {
      if (this.#scanner === undefined && this.#takesBetweenValues(piece[at]!)) {
        at++;
        continue;
      }
      const scanner = (this.#scanner ??= new JsonValueScanner(
        piece[at]!,
        this.#line,
        this.#limits,
      ));
      at = scanner.scan(piece, at);
      if (at < 0) return;
      this.#scanner = undefined;
      this.#line = scanner.line;
      const item = this.#itemOf(scanner);
      if (item !== undefined) yield item;
    }
  }

  *end(): Generator<JsonItem, void, undefined> {
    if (this.#scanner?.isWord) yield* this.itemsIn(' ');
    const line = this.#scanner?.firstLine ?? this.#open.at(-1)?.line;
    const what = this.#scanner === undefined && this.#open.at(-1)?.isArray ? 'list' : 'value';
    if (line !== undefined)
      throw new Error(
        `line ${line} of the input is not JSON: the ${what} has no end. Was the file cut short?`,
      );
    if (this.#path !== undefined && this.#listCount === 0)
      throw new Error(`the file has no object or list at ${quoted(`/${this.#path.join('/')}`)}`);
  }

  /** False if a value begins with this character. */
  #takesBetweenValues(character: string): boolean {
    const container = this.#open.at(-1);
    if (character === '\n') this.#line++;
    else if (character === '{' || character === '[') return this.#enters(character === '[');
    else if (container && character === (container.isArray ? ']' : '}')) {
      if (typeof container.name === 'string') throw this.#notJson('a field has no value');
      this.#open.pop();
      this.#takeName();
    } else if (character === ':') return typeof container?.name === 'string';
    else return /[\s,]/.test(character);
    return true;
  }

  #enters(isArray: boolean): boolean {
    const level = this.#open.length;
    const path = this.#path;
    if (level > (path?.length ?? 0) || (path === undefined && !isArray)) return false;
    const name = this.#open.at(-1)?.name;
    if (level > 0 && (name === undefined || String(name) !== path![level - 1])) return false;
    if (level === (path?.length ?? 0)) this.#listCount++;
    this.#open.push({ line: this.#line, isArray, name: isArray ? 0 : undefined });
    return true;
  }

  /** Returns the name of the value that has just ended. */
  #takeName(): Container['name'] {
    const container = this.#open.at(-1);
    const name = container?.name;
    if (container) container.name = typeof name === 'number' ? name + 1 : undefined;
    return name;
  }

  /** Undefined for the name of a field, and for what lies beside the path. */
  #itemOf(value: JsonValueScanner): JsonItem | undefined {
    const container = this.#open.at(-1);
    if (container !== undefined && container.name === undefined) {
      container.name = this.#nameIn(value.text);
      return undefined;
    }
    const name = this.#takeName();
    if (this.#path !== undefined) {
      if (container === undefined) throw this.#notJson('--rows-at needs an object or a list');
      // Firebase writes rows with numbers as keys as an array, with null for each missing one.
      if (this.#open.length <= this.#path.length || value.text === 'null') return undefined;
    } else if (container && this.#listCount > 1 && !/^[[{]/.test(value.text))
      value.problem ??=
        'the file has several lists, which would be taken apart: put them into one list';
    const line = value.firstLine;
    this.#last = { line, item: line === this.#last.line ? this.#last.item + 1 : 1 };
    return { value, line, item: this.#last.item, name: this.#path && name };
  }

  #nameIn(text: string): string {
    try {
      if (text.startsWith('"')) return JSON.parse(text) as string;
    } catch {
      // The message below is for this, too.
    }
    throw this.#notJson(`${quoted(text)} is no name of a field`);
  }

  #notJson(why: string): Error {
    return new Error(`line ${this.#line} of the input is not JSON: ${why}`);
  }
}
