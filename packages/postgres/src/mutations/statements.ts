/** Divides SQL into statements, and recognises those that control a transaction. */
import { ISOLATIONS, type Isolation } from './options.ts';

export type Control =
  | {
      readonly kind: 'begin' | 'set';
      readonly isolation: Isolation | undefined;
      readonly access: string | undefined;
    }
  | { readonly kind: 'commit' | 'rollback'; readonly isChained: boolean }
  | { readonly kind: 'rollback to' | 'forbidden' };

export interface ParsedStatement {
  readonly text: string;
  readonly control: Control | undefined;
}

const TOKEN =
  /--[^\n\r]*|\/\*|e'|\$(?:[a-z_\x80-\uffff][\w\x80-\uffff]*)?\$|[a-z_\x80-\uffff][\w$\x80-\uffff]*|\S/gi;
/** More than any statement of control needs. */
const HEAD_TOKENS_MAX = 32;
const MODE =
  'isolation level (serializable|repeatable read|read (un)?committed)|read (only|write)|(not )?deferrable';
const WITH_MODES = new RegExp(
  `^(begin( work| transaction)?|(start|set( local| session)?) transaction)(( ,)? (${MODE}))*$`,
);
const END =
  /^(?:(commit|end)|rollback|abort)(?: work| transaction)?(?: and no chain|( and chain))?$/;
const ROLLBACK_TO = /^rollback( work| transaction)? to /;
/** `close all` would remove the guard of call-record.ts. */
const FORBIDDEN = /^(commit|end|rollback|abort|begin|start|prepare transaction|close all)( |$)/;

function controlOf(head: string): Control | undefined {
  if (WITH_MODES.test(head))
    return {
      kind: head.startsWith('set') ? 'set' : 'begin',
      isolation: ISOLATIONS.findLast((it) => head.includes(it)),
      access: head.match(/read (only|write)/g)?.at(-1),
    };
  const end = END.exec(head);
  if (end) return { kind: end[1] ? 'commit' : 'rollback', isChained: end[2] !== undefined };
  if (ROLLBACK_TO.test(head)) return { kind: 'rollback to' };
  return FORBIDDEN.test(head) ? { kind: 'forbidden' } : undefined;
}

/** Where the comment or quotation ends that `token` opens, or -1 if it never does. `from` is behind the token. */
function endOf(text: string, token: string, from: number): number {
  if (token === '/*') {
    for (let at = from, depth = 1; at < text.length; at++) {
      const step = text.startsWith('/*', at) ? 1 : text.startsWith('*/', at) ? -1 : 0;
      if (step !== 0) at++;
      if ((depth += step) === 0) return at + 1;
    }
    return -1;
  }
  if (token === "e'" || token === "E'") {
    for (let at = from; at < text.length; at++)
      if (text[at] === '\\' || text.startsWith("''", at)) at++;
      else if (text[at] === "'") return at + 1;
    return -1;
  }
  if (!/^(['"]|\$.)/s.test(token)) return from;
  const at = text.indexOf(token, from);
  return at < 0 ? -1 : at + token.length;
}

/** Leaves out empty statements. */
export function statementsOf(text: string): ParsedStatement[] {
  const statements: ParsedStatement[] = [];
  let head: string[] = [];
  let [start, depth, previous, isInBody] = [0, 0, '', false];
  const cut = (end: number): void => {
    if (head.length > 0)
      statements.push({ text: text.slice(start, end), control: controlOf(head.join(' ')) });
    [head, start] = [[], end + 1];
  };
  TOKEN.lastIndex = 0;
  for (let match; (match = TOKEN.exec(text));) {
    const end = endOf(text, match[0], TOKEN.lastIndex);
    TOKEN.lastIndex = end < 0 ? text.length : end;
    const token = match[0].toLowerCase();
    if (token.startsWith('--') || (token === '/*' && end >= 0)) continue;
    if (token === ';' && depth === 0 && !isInBody) cut(match.index);
    else if (head.length < HEAD_TOKENS_MAX) head.push(token);
    if (token === '(') depth++;
    else if (token === ')') depth--;
    else if (token === 'atomic' && previous === 'begin' && head[0] === 'create') isInBody = true;
    else if (token === 'end' && (previous === ';' || previous === 'atomic')) isInBody = false;
    previous = token;
  }
  cut(text.length);
  return statements;
}
