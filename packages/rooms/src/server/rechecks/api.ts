/** Whose rights may have changed. Without both, everybody's. */
export interface RecheckOptions {
  /** `authenticate` is asked again for this user, with or without `room`. */
  readonly user?: string;
  /** Only the rules and views of this room are asked again. With `room` alone, `authenticate` is not asked. */
  readonly room?: string;
}
