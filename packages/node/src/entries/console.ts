/**
 * The stub that Node loads for `odradek/console`, for example during server-side rendering. The console's code needs a
 * document as soon as it is imported. So here the import succeeds, and each function throws an error that explains why.
 */
const needsPage = (name: string) => (): never => {
  throw new Error(`${name} needs a browser. Call it in the page, after the first rendering.`);
};

export const defineConsole = needsPage('defineConsole');
export const openConsole = needsPage('openConsole');
export const navigateByHash = needsPage('navigateByHash');
export const navigateInMemory = needsPage('navigateInMemory');
