/** The jobs that are built in, by name. */
import type { Example } from './example.ts';
import { fingerprint, fingerprintFlow, fingerprintRounds } from './fingerprint.ts';
import { frequent, frequentFlow, frequentRounds } from './frequent.ts';
import { invertedIndex, invertedIndexRound } from './inverted-index.ts';
import { join, joinFlow, joinRounds } from './join.ts';
import { kMeans, kMeansFlow, kMeansRounds } from './k-means.ts';
import { pageRank, pageRankFlow, pageRankRounds } from './page-rank.ts';
import { reachable, reachableFlow } from './reachable.ts';
import { sort, sortFlow, sortRounds } from './sort.ts';
import { wordCount, wordCountFlow, wordCountRounds } from './word-count.ts';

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

/** The same jobs for the nodes of each engine, which need neither the other's drivers nor the sequential programs. */
export const mapReduceExamples = {
  'word-count': wordCountRounds,
  'inverted-index': invertedIndexRound,
  sort: sortRounds,
  'page-rank': pageRankRounds,
  join: joinRounds,
  'k-means': kMeansRounds,
  fingerprint: fingerprintRounds,
  frequent: frequentRounds,
};

export const dataflowExamples = {
  'word-count': wordCountFlow,
  'inverted-index': invertedIndexRound,
  sort: sortFlow,
  'page-rank': pageRankFlow,
  join: joinFlow,
  'k-means': kMeansFlow,
  fingerprint: fingerprintFlow,
  reachable: reachableFlow,
  frequent: frequentFlow,
};
