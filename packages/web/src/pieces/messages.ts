/**
 * What a worker of the package `odradek` and its page say to each other about pieces. The worker runs from a blob, so
 * it has no address from which to import code. Each `import()` in its sources becomes a numbered piece of program text,
 * which the page downloads for it (scripts/package/worker-pieces.mjs).
 */

export const PIECE_REQUEST = 'odradek: piece';

/** The worker sends this with a port for the answer. */
export type PieceRequest = readonly [typeof PIECE_REQUEST, piece: number];

export type PieceAnswer = { readonly text: string } | { readonly error: string };
