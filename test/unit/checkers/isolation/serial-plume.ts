/** Serial histories in Plume's text: transactions of eight steps on distinct keys, half of them reads. */
import { createRandom } from '../../../../harness/base/random.ts';

const STEPS = 8;

export interface SerialOptions {
  readonly transactions: number;
  readonly sessions: number;
  readonly keys: number;
  /** Lists one session after another, so that the file does not show the serial order. */
  readonly bySession?: boolean;
}

/** The lines of one transaction after another. */
export function* serialPlume({
  transactions,
  sessions,
  keys,
  bySession,
}: SerialOptions): Generator<string, void> {
  const random = createRandom('serial');
  const state = new Int32Array(keys);
  const held = Array.from({ length: sessions }, (): string[] => []);
  for (let txn = 0; txn < transactions; txn++) {
    const session = random.int(sessions);
    const used = new Set<number>();
    while (used.size < STEPS) used.add(random.int(keys));
    const lines = [...used].map((key) => {
      const isWrite = random.chance(0.5);
      if (isWrite) state[key] += 1;
      return `${isWrite ? 'w' : 'r'}(${key},${state[key]},${session},${txn})\n`;
    });
    if (bySession === true) held[session].push(lines.join(''));
    else yield lines.join('');
  }
  for (const own of held) yield* own;
}
