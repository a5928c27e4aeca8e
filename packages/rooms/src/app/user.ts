/** A user, as `authenticate` returns it. Rules get the whole object. Other users see only `id` and `name`. */
export interface User {
  /** The author of the user's records: 1 to 255 bytes. */
  readonly id: string;
  readonly name?: string | undefined;
}
