/**
 * Calculates CRC-32C in WebAssembly, for browsers and other runtimes that have no native implementation. It processes
 * 16 bytes per step with sixteen lookup tables (slicing-by-16). For speed, a long input is first folded into a short
 * one that has the same checksum (see `foldingSteps`).
 */
import { crc32cJs } from './crc32c-js.ts';
import { slicingTables } from './crc32c.ts';
import type { Crc32c } from './crc32c.ts';
import {
  add,
  and,
  i32,
  isLess,
  load128,
  load32,
  load8,
  localGet,
  localSet,
  moduleBytes,
  repeatWhile,
  shiftLeft,
  shiftRight,
  store128,
  store32,
  subtract,
  when,
  xor,
  xor128,
  zero128,
} from './wasm-assembler.ts';
import type { Code } from './wasm-assembler.ts';

/** The required part of the global WebAssembly object. */
export interface WebAssemblyLike<Module> {
  readonly validate: (bytes: Uint8Array<ArrayBuffer>) => boolean;
  readonly Module: new (bytes: Uint8Array<ArrayBuffer>) => Module;
  readonly Instance: new (module: Module) => { readonly exports: object };
}

const SPAN = 209;
const DISTANCES = [65, 155, 170, 195, SPAN];
/** The size of four vectors. It must be less than the shortest distance. */
const STEP_BYTES = 64;
/** Minimum length for which folding is faster (measured). It must be at least SPAN + STEP_BYTES. */
const FOLD_FROM_BYTES = 512;

const TABLES = 16;
/** The number of zeros in front of the input. The first folding steps read them. */
const PAD_BYTES = 256;
const INPUT_AT = TABLES * 1024 + PAD_BYTES;
/** Longer inputs are processed in pieces of this size. They fit into the cache of a core. */
const PIECE_BYTES = 65536;
/** The tail is moved to this position, behind the input and the zeros that replace the tail. */
const TAIL_AT = INPUT_AT + PIECE_BYTES + 512;
const ZEROED_BYTES = 288;
const PAGES = 2;

/**
 * Returns the JavaScript implementation when WebAssembly has no SIMD (browsers before 2023).
 *
 * In Node.js the WebAssembly code is at least as fast as the native module at every length (measured): 6.7 instead of
 * 5.9 GB/s at 16 KiB, and 1.9 instead of 1.4 GB/s at 200 bytes.
 */
export function createWasmCrc32c<Module>(webAssembly: WebAssemblyLike<Module>): Crc32c {
  const bytes = crcModule();
  if (!webAssembly.validate(bytes)) return crc32cJs;
  const { memory, run } = new webAssembly.Instance(new webAssembly.Module(bytes)).exports as {
    memory: { buffer: ArrayBuffer };
    run: (end: number, crc: number) => number;
  };
  new Int32Array(memory.buffer).set(slicingTables(TABLES));
  const heap = new Uint8Array(memory.buffer);

  return (input, seed = 0) => {
    const { length } = input;
    if (length <= PIECE_BYTES) {
      heap.set(input, INPUT_AT);
      return ~run(INPUT_AT + length, ~seed) >>> 0;
    }
    let crc = ~seed;
    for (let at = 0; at < length; at += PIECE_BYTES) {
      const piece = input.subarray(at, at + PIECE_BYTES);
      heap.set(piece, INPUT_AT);
      crc = run(INPUT_AT + piece.length, crc);
    }
    return ~crc >>> 0;
  };
}

/** The variables of the function: indices in lower case, and instructions that read them in upper case. */
function variables() {
  // Two parameters, followed by the local variables.
  const [end, crc, at, fold, word] = [0, 1, 2, 3, 4] as const;
  return {
    end,
    crc,
    at,
    fold,
    word,
    END: localGet(end),
    CRC: localGet(crc),
    AT: localGet(at),
    FOLD: localGet(fold),
    WORD: localGet(word),
    advance: (bytes: number): Code => localSet(at, add(localGet(at), i32(bytes))),
  };
}

type Variables = ReturnType<typeof variables>;

function crcModule(): Uint8Array<ArrayBuffer> {
  const v = variables();
  return moduleBytes({
    pages: PAGES,
    parameters: 2,
    locals: 3,
    body: [
      localSet(v.at, i32(INPUT_AT)),
      when(isLess(i32(INPUT_AT + FOLD_FROM_BYTES - 1), v.END), ...foldingSteps(v)),
      ...tableSteps(v),
      v.CRC,
    ],
  });
}

/**
 * Shortens the input to its last 209 to 272 bytes, with XOR operations on vectors of 16 bytes. This is possible because
 * the following sum is a multiple of the CRC polynomial. The sum was found by search, and a test checks it:
 *
 *     x^(8·209) + x^(8·144) + x^(8·54) + x^(8·39) + x^(8·14) + 1  ≡  0
 *
 * So the code may replace a byte with zero, if it also XORs the byte onto the bytes 65, 155, 170, 195 and 209 positions
 * later. The code does not write these later bytes. Instead, it calculates each byte from the earlier ones:
 *
 *     folded[i] = input[i] ^ folded[i-65] ^ folded[i-155] ^ folded[i-170] ^ folded[i-195] ^ folded[i-209]
 *
 * The nearest of the earlier bytes is 65 positions away, so one step can calculate 64 bytes (four vectors).
 */
function foldingSteps(v: Variables): readonly Code[] {
  const { end, crc, at, fold, word, END, CRC, AT, FOLD, WORD, advance } = v;
  /**
   * XORs the vector at `address` + `offset` with the vectors that are folded onto it. `back` is SPAN bytes before the
   * address.
   */
  const gathered = (vector: Code, back: Code, offset: number) =>
    DISTANCES.reduce<Code>(
      (sum, distance) => xor128(sum, load128(back, SPAN - distance + offset)),
      vector,
    );

  const foldInput = [
    store32(i32(INPUT_AT), xor(load32(i32(INPUT_AT)), CRC)),
    localSet(crc, i32(0)),
    localSet(fold, add(i32(INPUT_AT), and(subtract(END, i32(INPUT_AT + SPAN)), i32(-STEP_BYTES)))),
    repeatWhile(
      isLess(AT, FOLD),
      localSet(word, subtract(AT, i32(SPAN))),
      ...[0, 16, 32, 48].map((offset) =>
        store128(AT, gathered(load128(AT, offset), WORD, offset), offset),
      ),
      advance(STEP_BYTES),
    ),
  ];
  // Only bytes of the folded part are folded onto the tail. So the tail is first moved away and replaced with zeros.
  const foldTail = [
    repeatWhile(isLess(AT, END), store128(subtract(AT, FOLD), load128(AT), TAIL_AT), advance(16)),
    ...Array.from({ length: ZEROED_BYTES / 16 }, (_, index) => store128(FOLD, zero128, index * 16)),
    localSet(at, FOLD),
    repeatWhile(
      isLess(AT, END),
      localSet(word, subtract(AT, FOLD)),
      store128(WORD, gathered(load128(WORD, TAIL_AT), subtract(AT, i32(SPAN)), 0), TAIL_AT),
      advance(16),
    ),
    localSet(end, add(i32(TAIL_AT), subtract(END, FOLD))),
    localSet(at, i32(TAIL_AT)),
  ];
  return [...foldInput, ...foldTail];
}

/** Calculates the checksum with tables, 16 bytes per step, and then byte by byte. */
function tableSteps({ crc, word, END, CRC, AT, WORD, advance }: Variables): readonly Code[] {
  /** Byte `index` of WORD as an offset into a table with entries of four bytes. */
  const entry = (index: number) =>
    and(index === 0 ? shiftLeft(WORD, i32(2)) : shiftRight(WORD, i32(8 * index - 2)), i32(0x3fc));
  const looked = (first: number) =>
    [0, 1, 2, 3]
      .map((index) => load32(entry(index), (TABLES - 1 - first - index) * 1024))
      .reduce((left, right) => xor(left, right));
  const sixteenBytes = [
    localSet(word, xor(load32(AT), CRC)),
    localSet(crc, looked(0)),
    ...[4, 8, 12].flatMap((first) => [
      localSet(word, load32(AT, first)),
      localSet(crc, xor(CRC, looked(first))),
    ]),
    advance(16),
  ];
  const oneByte = [
    localSet(word, xor(CRC, load8(AT))),
    localSet(crc, xor(shiftRight(CRC, i32(8)), load32(entry(0)))),
    advance(1),
  ];
  return [
    when(
      isLess(add(AT, i32(15)), END),
      repeatWhile(isLess(add(AT, i32(15)), END), ...sixteenBytes),
    ),
    when(isLess(AT, END), repeatWhile(isLess(AT, END), ...oneByte)),
  ];
}
