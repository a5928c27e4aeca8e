/** A document cannot be read or written. */
export class DocumentError extends Error {
  override readonly name = 'DocumentError';
  /**
   * 'Deleted', 'UnknownFormat', 'InvalidUpdate', 'UpdatesMissing', 'CopyNotKept', 'Destroyed', or the server's name for a
   * refusal, such as 'NotAllowed'.
   */
  readonly errorName: string;

  constructor(errorName: string, reason: string) {
    super(`${reason} (${errorName})`);
    this.errorName = errorName;
  }
}
