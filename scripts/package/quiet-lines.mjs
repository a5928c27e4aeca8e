// Above an uncaught error, Node prints the line of code that has thrown it. In a minified file that line can have
// 100 kB. Node leaves out a line that contains a certain text, so every long line gets it in a comment.
import { parseAst } from 'rolldown/parseAst';

const MARK = ' /*node-do-not-add-exception-line*/';
const LINE_LENGTH_MAX = 300;

/** Moves nothing that a source map refers to: the mark follows the last code of its line. */
export function withQuietLines(code) {
  const lines = code.trimEnd().split('\n');
  const texts = lines.length === 1 ? [] : templateTextsIn(parseAst(code));
  let start = 0;
  const marked = lines.map((line) => {
    const [from, end] = [start, start + line.length];
    start = end + 1;
    const text = texts.find((it) => it.start <= end && end < it.end);
    const at = (text?.start ?? end) - from;
    return line.length <= LINE_LENGTH_MAX || at < 0
      ? line
      : line.slice(0, at) + MARK + line.slice(at);
  });
  return `${marked.join('\n')}\n`;
}

/** The texts of template literals that span lines. Each starts at the "`" or "}" before it. */
function templateTextsIn(program) {
  const texts = [];
  const open = [program];
  for (let node; (node = open.pop());) {
    if (node.type === 'TemplateElement' && node.value.raw.includes('\n'))
      texts.push({ start: node.start - 1, end: node.end });
    for (const child of Object.values(node))
      if (child && typeof child === 'object') open.push(child);
  }
  return texts;
}
