/** Shows that the benchmark sees growth: this Raft never compacts its log. */
import type { Exercise } from '../growth.ts';
import { exercises as correct } from './raft.ts';

export const exercises: Exercise[] = [
  { ...correct[0], rounds: 500, options: { snapshotThreshold: 1e9 }, mustGrow: true },
];
