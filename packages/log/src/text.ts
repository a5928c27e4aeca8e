/** Converts between strings and ASCII bytes. Kafka's checkpoint files contain only ASCII characters. */
export function asciiBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  return bytes;
}

/** A function call accepts only a limited number of arguments. */
const ARGUMENTS_MAX = 4096;

export function asciiText(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX)
    text += Reflect.apply(
      String.fromCharCode,
      null,
      bytes.subarray(at, at + ARGUMENTS_MAX),
    ) as string;
  return text;
}
