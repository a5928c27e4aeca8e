const SAMPLES_PER_SECOND = 8_000;
const HEADER_BYTES = 44;

/** It has one channel, and one byte for each sample. */
export function silentWav(seconds: number): Buffer {
  const wav = Buffer.alloc(HEADER_BYTES + seconds * SAMPLES_PER_SECOND, 128);
  wav.write('RIFF');
  wav.writeUInt32LE(wav.length - 8, 4);
  wav.write('WAVEfmt ', 8);
  wav.writeUInt32LE(16, 16); // The length of the format's description.
  wav.writeUInt16LE(1, 20); // PCM.
  wav.writeUInt16LE(1, 22); // Channels.
  wav.writeUInt32LE(SAMPLES_PER_SECOND, 24);
  wav.writeUInt32LE(SAMPLES_PER_SECOND, 28); // Bytes in a second.
  wav.writeUInt16LE(1, 32); // Bytes in a sample.
  wav.writeUInt16LE(8, 34); // Bits in a sample.
  wav.write('data', 36);
  wav.writeUInt32LE(wav.length - HEADER_BYTES, 40);
  return wav;
}
