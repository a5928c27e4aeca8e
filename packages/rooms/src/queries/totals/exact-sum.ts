/**
 * Sums of floating-point numbers depend on their order, and keep a rest of a number that is taken out again. So a sum is kept as
 * a whole multiple of the smallest number, 2 ** -1074, and is rounded only when it is read.
 */

let scratch: DataView | undefined;

/** Takes a finite number. */
export function exactOf(value: number): bigint {
  const bits = (scratch ??= new DataView(new ArrayBuffer(8)));
  bits.setFloat64(0, value);
  const exponent = (bits.getUint16(0) >> 4) & 0x7ff;
  const fraction = BigInt.asUintN(52, bits.getBigUint64(0));
  const size = exponent === 0 ? fraction : (fraction + BigInt(2 ** 52)) << BigInt(exponent - 1);
  return value < 0 ? -size : size;
}

/** JSON has no infinity, so a sum beyond the largest number is that number. */
export function roundedOf(exact: bigint): number {
  if (exact < 0) return -roundedOf(-exact);
  const cut = Math.max(0, 4 * exact.toString(16).length - 64);
  const front = exact >> BigInt(cut);
  // The lowest bit stands for all that were cut, so that the result is the nearest number.
  const marked = front << BigInt(cut) === exact ? front : front | BigInt(1);
  return Math.min(Number(marked) * 2 ** (cut - 1074), Number.MAX_VALUE);
}
