/**
 * Merges calls that are too narrow to draw one by one. Each pixel shows the worst outcome of the calls on it, so a
 * single lost operation among a thousand good ones stays visible.
 */

/** Raises the rank of the pixels from `from` to `to`, and of at least one pixel, to `rank`. */
export function keepWorst(pixels: Int8Array, from: number, to: number, rank: number): void {
  const first = Math.floor(from);
  const end = Math.max(first + 1, Math.ceil(to));
  for (let pixel = Math.max(0, first); pixel < Math.min(end, pixels.length); pixel++) {
    if (pixels[pixel] < rank) pixels[pixel] = rank;
  }
}

/** Neighbouring pixels of one rank. */
export interface PixelRun {
  readonly from: number;
  readonly to: number;
  readonly rank: number;
}

/** Skips the empty pixels, whose rank is -1. */
export function* listPixelRuns(pixels: Int8Array): Generator<PixelRun> {
  let from = 0;
  for (let pixel = 1; pixel <= pixels.length; pixel++) {
    const rank = pixels[from];
    if (pixel < pixels.length && pixels[pixel] === rank) continue;
    if (rank >= 0) yield { from, to: pixel, rank };
    from = pixel;
  }
}
