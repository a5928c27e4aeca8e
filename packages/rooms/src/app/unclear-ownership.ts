/** `eraseAuthor` has changed nothing, because some rows may not be the user's alone. Its option `rows` says what becomes of them. */
export class UnclearOwnership extends Error {
  override readonly name = 'UnclearOwnership';
  /** The names of the topics with such rows. */
  readonly topics: readonly string[];

  constructor(message: string, topics: readonly string[]) {
    super(message);
    this.topics = topics;
  }
}
