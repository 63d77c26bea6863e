/** Consecutive seeds. A seed is an integer or a word: `7` is followed by `8`, and `nightly` by `nightly+1`. */

const NUMERIC_SEED = /^\d{1,15}$/;

export function seedAfter(seed: string, steps: number): string {
  if (steps === 0) return seed;
  return NUMERIC_SEED.test(seed) ? String(Number(seed) + steps) : `${seed}+${steps}`;
}

/** A number that grows by one from each seed to the next. */
export function countSeed(seed: string): number {
  if (NUMERIC_SEED.test(seed)) return Number(seed);
  const match = /^(.*)\+(\d{1,15})$/s.exec(seed);
  return match === null ? 1 : countSeed(match[1]) + Number(match[2]);
}
