import type { Content } from '../records/room-record.ts';

/** About what a record's other fields take. */
const FIELDS_BYTES = 100;

/** About the space that a record takes. */
export const bytesOf = ({ key, value, headers }: Content): number =>
  headers.reduce(
    (sum, header) => sum + header.key.length + (header.value?.length ?? 0),
    FIELDS_BYTES + (key?.length ?? 0) + (value?.length ?? 0),
  );
