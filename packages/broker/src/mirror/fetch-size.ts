/**
 * Chooses how many bytes a mirror requests at a time. A response cannot be used until it is complete, and is lost if
 * the connection breaks before. So a response should take about two seconds, however fast the link is.
 */
const RESPONSE_MS = 2_000;
const BYTES_MIN = 16 * 1024;
const BYTES_FIRST = 64 * 1024;
const BYTES_MAX = 4 * 1024 * 1024;
/** The first bytes of a connection often pass faster than the link can sustain. */
const GROWTH_MAX = 8;

export class FetchSize {
  bytes = BYTES_FIRST;

  /** A response with this size of records has arrived, `tookMs` after its request. */
  answered(sizeBytes: number, tookMs: number): void {
    // A small response that was fast says nothing about the link.
    if (sizeBytes < this.bytes / 2 && tookMs <= RESPONSE_MS) return;
    const fitting = Math.floor((sizeBytes * RESPONSE_MS) / Math.max(1, tookMs));
    this.bytes = Math.max(BYTES_MIN, Math.min(fitting, this.bytes * GROWTH_MAX, BYTES_MAX));
  }

  failed(): void {
    this.bytes = BYTES_MIN;
  }
}
