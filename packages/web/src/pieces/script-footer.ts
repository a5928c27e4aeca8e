/**
 * Returns the comments that end a script of an embedded worker. A worker runs from a blob, whose address says nothing.
 * With these comments a stack trace has the name of the source map, and a debugger finds the map on a development server
 * that serves node_modules.
 */
export function footerOf(name: string): string {
  const comments = {
    sourceURL: `/node_modules/odradek/dist/workers/${name}`,
    sourceMappingURL: `${name}.map`,
  };
  // If a whole comment stood in a string, a tool could take it for the comment of the application's own file.
  return Object.entries(comments)
    .map(([key, value]) => `\n//# ${key}=${value}`)
    .join('');
}
