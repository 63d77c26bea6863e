/** The jobs that are built in, by name. */
import type { Example } from './example.ts';
import { fingerprint } from './fingerprint.ts';
import { frequent } from './frequent.ts';
import { invertedIndex } from './inverted-index.ts';
import { join } from './join.ts';
import { kMeans } from './k-means.ts';
import { pageRank } from './page-rank.ts';
import { reachable } from './reachable.ts';
import { sort } from './sort.ts';
import { wordCount } from './word-count.ts';

export const examples: Readonly<Record<string, Example>> = {
  'word-count': wordCount,
  'inverted-index': invertedIndex,
  sort,
  'page-rank': pageRank,
  join,
  'k-means': kMeans,
  fingerprint,
  reachable,
  frequent,
};
