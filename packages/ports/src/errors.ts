/** JavaScript can throw any value. These functions turn what was caught into a text or an Error. */

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

export const asError = (error: unknown): Error =>
  error instanceof Error ? error : new Error(String(error));
