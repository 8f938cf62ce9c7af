// MD5 (RFC 1321), which SIP's logins need and browsers do not offer.

const SHIFTS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];
const SINES = Array.from({ length: 64 }, (_, step) => Math.abs(Math.sin(step + 1)) * 2 ** 32);

/** In hex. @param {string} text */
export function md5(text) {
  const bytes = new TextEncoder().encode(text);
  const padded = new Uint8Array(((bytes.length + 8) | 63) + 1);
  padded.set([...bytes, 0x80]);
  const words = new DataView(padded.buffer);
  words.setUint32(padded.length - 8, bytes.length * 8, true);
  let sums = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476];
  for (let block = 0; block < padded.length; block += 64) {
    let [a, b, c, d] = sums;
    for (let step = 0; step < 64; step++) {
      const round = step >> 4;
      const mixed = [(b & c) | (~b & d), (d & b) | (~d & c), b ^ c ^ d, c ^ (b | ~d)][round];
      const place = [step, 5 * step + 1, 3 * step + 5, 7 * step][round] % 16;
      const sum = (a + mixed + (SINES[step] | 0) + words.getUint32(block + 4 * place, true)) | 0;
      const shift = SHIFTS[4 * round + (step % 4)];
      [a, b, c, d] = [d, (b + ((sum << shift) | (sum >>> (32 - shift)))) | 0, b, c];
    }
    sums = [a, b, c, d].map((word, place) => (sums[place] + word) | 0);
  }
  sums.forEach((sum, place) => words.setUint32(4 * place, sum, true));
  return Array.from(padded.slice(0, 16), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
