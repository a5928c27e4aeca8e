/**
 * A path names a field within a value, as in `home.phone`. In `items.*.done` it names that field of each item of a list.
 * A page uses paths to tell the server which fields of a write have the defaults of its schema.
 */
export const EACH_ITEM = '*';

/** How many paths one write may name, and their characters together. */
export const PATHS_MAX = 64;
export const PATHS_LENGTH_MAX = 2048;

export const stepsOf = (path: string): string[] => path.split('.');

/** The reason for the refusal of a field that the server's schema lacks begins with this. Its path follows as JSON. */
export const UNKNOWN_FIELD = 'the schema does not have the field ';
