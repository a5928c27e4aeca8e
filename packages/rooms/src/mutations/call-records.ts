/** A call that a page was told has succeeded. */
export interface AcceptedCall {
  readonly user: { readonly id: string };
  readonly room: string;
  readonly topic: string;
  readonly writer: string;
  readonly sequence: number;
  readonly acceptedMs: number;
}

/** What a database remembers of the calls that it has committed. */
export interface CallRecords {
  /** Takes at least one call, all of one user. It leaves out those that are too old to tell. `source` is the database's id. */
  findMissing(calls: readonly AcceptedCall[]): Promise<{
    readonly source: string;
    /** As in `SourceLog.noteIncarnation`. Without it, the database may have been restored at any time. */
    readonly incarnation?: string;
    readonly missing: readonly AcceptedCall[];
  }>;
}
