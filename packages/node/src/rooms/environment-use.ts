/** Tells from the text of a file whether it may read variables of the environment that it does not name. */

const OF_HOST = String.raw`\b(?:process|Bun|import\.meta)\s*(?:\??\.\s*env\b|(?:\?\.)?\[["'\x60]env["'\x60]\])`;
/** As in `import { env } from 'node:process'` and `const { env: settings } = process`. */
const TAKEN_OUT =
  /\{[\w\s,:]{0,200}?\benv\b(?:\s*(?:as\s|:)\s*(\w+))?[\w\s,:]{0,200}\}\s*(?:from\s*["'](?:node:)?process["']|=\s*(?:process\b(?!\s*[.?[])|require\(["'](?:node:)?process["']\)(?!\.)))/g;
const COMMENT_LINE = /^[ \t]*(?:\/\/.*|\/?\*(?:(?!\*\/).)*)/gm;
const ONE_NAME = /^!?\s*(?:\??\.\s*\w+\b(?!\()|(?:\?\.)?\[\s*(["'`])\w+\1\s*\])/;
const ASSIGNED_TO_PATTERN = /\}\s*=\s*$/;
const REST_OR_COMPUTED_KEY = /[{,]\s*(?:\.\.\.|\[)/;
/** How far from a use of the environment its text is looked at. */
const REACH = 2000;

export interface EnvironmentUse {
  /** Whether it computes the name of a variable, or passes the whole environment on. */
  readonly isOpen: boolean;
  /** The words in patterns such as `const { a, b } = process.env`. */
  readonly destructured: readonly string[];
}

export function environmentUseIn(text: string): EnvironmentUse {
  const destructured: string[] = [];
  let isOpen = false;
  if (!text.includes('env')) return { isOpen, destructured };
  const spellings = [OF_HOST];
  const code = text.replace(COMMENT_LINE, '').replace(TAKEN_OUT, (_, alias: string = 'env') => {
    spellings.push(String.raw`(?<![\w$]|[^.]\.)${alias}\b`);
    return '';
  });
  for (const { 0: found, index } of code.matchAll(new RegExp(spellings.join('|'), 'g'))) {
    const end = index + found.length;
    if (ONE_NAME.test(code.slice(end, end + REACH))) continue;
    const pattern = patternAtEndOf(code.slice(Math.max(0, index - REACH), index));
    destructured.push(...(pattern?.match(/\w+/g) ?? []));
    isOpen ||= pattern === undefined || REST_OR_COMPUTED_KEY.test(pattern);
  }
  return { isOpen, destructured };
}

/** Undefined unless the code ends with the left side of a destructuring assignment. */
function patternAtEndOf(code: string): string | undefined {
  const end = code.search(ASSIGNED_TO_PATTERN);
  let depth = 0;
  for (let at = end; at >= 0; at--) {
    if (code[at] === '}') depth++;
    else if (code[at] === '{' && --depth === 0) return code.slice(at, end);
  }
  return undefined;
}
