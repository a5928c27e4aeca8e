/** Whose rights may have changed. Without both, everybody's. */
export interface RecheckOptions {
  readonly user?: string;
  /** Without a room, `authenticate` is asked again, too. */
  readonly room?: string;
}
