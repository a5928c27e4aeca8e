/**
 * Finds the fenced code blocks in a Markdown file. A test runs each block as a program. A comment on the line above a
 * block can change how the block runs:
 *
 *     <!-- continues -->             Run an earlier block and this block together, as one program.
 *     <!-- step -->                  Append this block to the program above it, which runs only once (steps.ts).
 *     <!-- runs until: TEXT -->      Stop the program when it has printed this text.
 *     <!-- in a page -->             Bundle the block and run it in a browser.
 *     <!-- not run: REASON -->       Do not run the block. REASON is one of the `REASONS` below.
 *     <!-- tested by: PATH -->       Do not run the block. The test at PATH runs this code, or the example that has it.
 *
 * `continues` refers to the closest earlier block that is not marked `continues`. A comment can contain several
 * markers, separated by semicolons. A comment that begins with the line `<!-- given` holds JavaScript that defines what
 * the programs of the page assume to exist.
 */

export interface Block {
  readonly language: string;
  readonly line: number;
  /** Includes the block that this one continues. */
  readonly code: string;
  readonly firstLine: string;
  readonly runsUntil: string | undefined;
  readonly isStep: boolean;
  readonly isInPage: boolean;
  readonly notRun: string | undefined;
  readonly testedBy: string | undefined;
}

const LANGUAGES = ['sh', 'js', 'ts', 'jsx'];
/** Output and configuration. */
const NOT_CODE = ['', 'text', 'json', 'jsonc', 'properties', 'yaml', 'nginx', 'mermaid'];
const REASONS = ['it installs', 'it runs these tests', 'it needs another product'];

export const givenBy = (page: string): string => /^<!-- given\n([^]*?)^-->/m.exec(page)?.[1] ?? '';

export function blocksOf(page: string): readonly Block[] {
  const blocks: Block[] = [];
  const lines = page.split('\n');
  let first = '';
  for (let at = 0; at < lines.length; at += 1) {
    const language = /^```(.*)$/.exec(lines[at]!)?.[1];
    if (language === undefined) continue;
    const end = lines.indexOf('```', at + 1);
    if (end < 0) throw new Error(`line ${at + 1}: the code block has no end`);
    const markers = markersOf(lines[at - 1] ?? '', at);
    const code = `${lines.slice(at + 1, end).join('\n')}\n`;
    const line = at + 1;
    at = end;
    if (NOT_CODE.includes(language)) continue;
    if (!LANGUAGES.includes(language) && !markers.has('tested by') && !markers.has('not run'))
      throw new Error(
        `line ${line}: the tests cannot run ${language}. Use ${LANGUAGES.join(', ')} or text`,
      );
    if (!markers.has('continues')) first = code;
    const notRun = markers.get('not run');
    if (notRun !== undefined && !REASONS.includes(notRun))
      throw new Error(
        `line ${line}: "${notRun}" is not a valid reason. Use one of: ${REASONS.join(', ')}`,
      );
    blocks.push({
      language,
      line,
      code: markers.has('continues') ? `${first}\n${code}` : code,
      firstLine: code.trim().split('\n')[0]!,
      runsUntil: markers.get('runs until'),
      isStep: markers.has('step'),
      isInPage: markers.has('in a page'),
      notRun,
      testedBy: markers.get('tested by'),
    });
  }
  return blocks;
}

const MARKERS = ['continues', 'step', 'runs until', 'in a page', 'not run', 'tested by'];

function markersOf(line: string, at: number): ReadonlyMap<string, string> {
  const comment = /^<!-- (.*) -->$/.exec(line)?.[1];
  if (comment === undefined) return new Map();
  const markers = comment.split('; ').map((part): [string, string] => {
    const [marker = '', ...rest] = part.split(': ');
    if (!MARKERS.includes(marker)) throw new Error(`line ${at}: unknown marker "${marker}"`);
    return [marker, rest.join(': ')];
  });
  return new Map(markers);
}
