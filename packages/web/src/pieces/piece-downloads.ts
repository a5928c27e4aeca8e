/** The page's side of a worker whose code arrives in pieces. */
import { ConnectionLost } from '@odradek/client/client-errors';
import { loaded } from '../bus/loaded.ts';
import type { PieceAnswer } from './messages.ts';
import { footerOf } from './script-footer.ts';

/** The worker's code, as the build of the package has cut it. */
export interface WorkerProgram {
  /** A hash of all pieces. Pieces refer to each other by position, so those of two builds do not fit together. */
  readonly build: string;
  /** For each piece, the slices of its text. The first piece is the one with which a worker starts. */
  readonly pieces: readonly (readonly ImportSlice[])[];
  /** For each piece, the number of lines before it in the whole program, which the source map describes. */
  readonly firstLines: readonly number[];
  /** The name of the program in stack traces. */
  readonly name: string;
}

export type Slice = readonly [build: string, text: string];

/** Imports an ordinary module. */
type ImportSlice = () => Promise<{ readonly default: Slice }>;

export class PieceDownloads {
  readonly #program: WorkerProgram;
  /** Kept for the workers that the page starts later, perhaps offline. */
  readonly #texts = new Map<number, Promise<string>>();

  constructor(program: WorkerProgram) {
    this.#program = program;
  }

  /** Rejects with `ConnectionLost` if the piece cannot be downloaded. The next call tries again. */
  text(piece: number): Promise<string> {
    const text =
      this.#texts.get(piece) ??
      this.#download(piece).catch((error: unknown) => {
        this.#texts.delete(piece);
        throw error;
      });
    this.#texts.set(piece, text);
    return text;
  }

  all(): Promise<readonly string[]> {
    return Promise.all(this.#program.pieces.map((_, piece) => this.text(piece)));
  }

  /** Empty lines move the piece to its place in the whole program, so that one source map serves all pieces. */
  answer(piece: number): Promise<PieceAnswer> {
    const { firstLines, name } = this.#program;
    return this.text(piece).then(
      (text) => ({ text: '\n'.repeat(firstLines[piece]!) + text + footerOf(name) }),
      (error: Error) => ({ error: error.message }),
    );
  }

  async #download(piece: number): Promise<string> {
    const slices = this.#program.pieces[piece]!.map((each) => this.#downloadSlice(each));
    return (await Promise.all(slices)).join('');
  }

  async #downloadSlice(importSlice: ImportSlice): Promise<string> {
    const [build, text] = (await loaded('the broker', importSlice())).default;
    // Some bundlers give a file the same name in each version of an application.
    if (build !== this.#program.build)
      throw new ConnectionLost(
        'the server has the code for the broker in another version than this page: reload the page',
      );
    return text;
  }
}
