// Finds the doc comments in parsed source code, for the API reference and the documentation of the state machines.

/** Returns the doc comments by the position of the code that follows them. */
export function commentsByEnd(code, comments) {
  const byEnd = new Map();
  for (const { type, value, end } of comments)
    if (type === 'Block' && value.startsWith('*')) {
      const next = end + /^\s*/.exec(code.slice(end, end + 200))[0].length;
      byEnd.set(next, value);
    }
  return byEnd;
}

/** Returns the text of a doc comment without the asterisks at the start of its lines. */
export const textOfComment = (comment) => comment.replaceAll(/^[ \t]*\* ?/gm, '').trim();
