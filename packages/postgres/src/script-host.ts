/** What a program without a server needs of its host. It has no bridge, and so neither a logger nor a clock. */
export interface ScriptHost {
  /**
   * Calls `callback` once: when the program ends, or else after `delayMs`. The wait does not keep the program running. Returns
   * a function that cancels it.
   */
  atExitOrAfter(delayMs: number, callback: () => void): () => void;
  /** Shows the message to whoever runs the program, even while it ends. */
  warn(message: string): void;
}
