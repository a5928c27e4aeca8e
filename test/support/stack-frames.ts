/** Reads V8's stack traces, and follows their positions through source maps as a debugger does. */
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';

export interface Frame {
  /** Empty for code outside of a named function. */
  readonly name: string;
  readonly file: string;
  /** Lines and columns count from 1. */
  readonly line: number;
  readonly column: number;
}

export interface Origin {
  readonly source: string;
  /** The line of the source. */
  readonly text: string;
}

const FRAME = /^ +at (?:async )?(?:(.+?) \()?(\S+):(\d+):(\d+)\)?$/gm;

export const framesOf = (stack: string): Frame[] =>
  Array.from(stack.matchAll(FRAME), ([, name = '', file, line, column]) => ({
    name,
    file: file!,
    line: Number(line),
    column: Number(column),
  }));

export class MapWithSources {
  readonly #map: SourceMap;
  readonly #texts = new Map<string, string | undefined>();

  constructor(json: string) {
    const payload = JSON.parse(json) as SourceMapPayload & {
      readonly sections?: readonly { readonly map: SourceMapPayload }[];
    };
    this.#map = new SourceMap(payload);
    for (const { sources, sourcesContent } of payload.sections?.map((it) => it.map) ?? [payload])
      for (const [at, source] of sources.entries())
        if (source !== null) this.#texts.set(source, sourcesContent[at] ?? undefined);
  }

  /** Throws if the map lacks the position, or the text of its source. */
  originOf({ file, line, column }: Frame): Origin {
    const entry = this.#map.findEntry(line - 1, column - 1) as SourceMapping;
    if (entry.generatedLine !== line - 1) throw new Error(`no map for ${file}:${line}:${column}`);
    const text = this.#texts.get(entry.originalSource)?.split('\n')[entry.originalLine];
    if (text === undefined) throw new Error(`the map has no text of ${entry.originalSource}`);
    return { source: entry.originalSource, text };
  }
}
