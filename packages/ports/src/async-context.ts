/** The interface to the host's way of following a function through its `await`s, such as Node's AsyncLocalStorage. */

/** Carries a value from a function to the code that continues it later. */
export interface AsyncContext<Value> {
  /** Calls `work` at once, and returns its result. */
  run<Result>(value: Value, work: () => Result): Result;
  /** The value of the `run` that the present code continues. Undefined outside of any. */
  current(): Value | undefined;
  /** No value is needed until the next `run`. The context may forget what it holds. */
  rest(): void;
  /**
   * Reports the value of each `run` whose code continues and starts further asynchronous work, until the returned
   * function is called. Not every host can tell.
   */
  watch?(onContinued: (value: Value) => void): () => void;
}
