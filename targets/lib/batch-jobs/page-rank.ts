/**
 * PageRank. In each iteration, every line divides the rank of its page among its links. MapReduce must read, shuffle
 * and write the links each time. The dataflow engine keeps them in memory, and shuffles only ranks.
 */
import type { Pair } from './api.ts';
import {
  add,
  counted,
  countParameter,
  fieldsOf,
  wordAt,
  zipf,
  type Example,
  type FlowDriver,
  type RoundsDriver,
} from './example.ts';

const INITIAL_RANK = 10_000;
const DAMPING = 0.85;
const ITERATIONS = 10;
/** A generated page has up to this many links, and half as many on average. */
const LINKS_MAX = 50;

function parseLinks(line: string): Pair<string, string[]>[] {
  const words = fieldsOf(line);
  return words.length === 0 ? [] : [[words[0], words.slice(1)]];
}

/** The page sends itself a share of 0, so that it keeps a rank even if no link leads to it. */
function shares(page: string, links: readonly string[], rank: number): Pair<string, number>[] {
  const share = Math.floor(rank / links.length);
  const pairs = links.map((link): Pair<string, number> => [link, share]);
  pairs.push([page, 0]);
  return pairs;
}

function rankOf(received: number): number {
  return Math.round((1 - DAMPING) * INITIAL_RANK + DAMPING * received);
}

/**
 * What MapReduce shuffles to a page: a share of rank, alone or with the page's own links. The links travel with the
 * rank, because a round has no other way to pass them on. Each list has the links of one input line.
 */
type Contribution = number | readonly [rank: number, ...linkLists: string[]];

function contributionsFrom(
  page: string,
  rank: number,
  lists: readonly string[],
): Pair<string, Contribution>[] {
  const toSelf: Pair<string, Contribution>[] = [[page, [0, ...lists]]];
  return toSelf.concat(...lists.map((list) => shares(page, list === '' ? [] : list.split(' '), rank)));
}

function asTuple(contribution: Contribution): Exclude<Contribution, number> {
  return typeof contribution === 'number' ? [contribution] : contribution;
}

function merge(a: Contribution, b: Contribution): Contribution {
  if (typeof a === 'number' && typeof b === 'number') return a + b;
  const [rankA, ...listsA] = asTuple(a);
  const [rankB, ...listsB] = asTuple(b);
  return [rankA + rankB, ...listsA, ...listsB];
}

const PARAMETERS = ['iterations'];

export const pageRankRounds: RoundsDriver = {
  parameters: PARAMETERS,
  mapreduce({ input, parameters, accumulator, run }) {
    const lines = accumulator('lines');
    const mapInput = (line: string): Pair<string, Contribution>[] => {
      lines.add();
      return parseLinks(line).flatMap(([page, links]) =>
        contributionsFrom(page, INITIAL_RANK, [links.join(' ')]),
      );
    };
    const mapPreviousRound = (line: string): Pair<string, Contribution>[] => {
      const [page, rank, ...lists] = line.split('\t');
      return contributionsFrom(page, Number(rank), lists);
    };
    let files = input;
    for (
      let roundsLeft = countParameter(parameters, 'iterations', ITERATIONS);
      roundsLeft > 0;
      roundsLeft--
    ) {
      files = run(files, {
        map: files === input ? mapInput : mapPreviousRound,
        combine: merge,
        reduce(page, contributions) {
          const [received, ...lists] = asTuple(contributions.reduce(merge));
          return [
            roundsLeft === 1 ? `${page} ${rankOf(received)}` : [page, rankOf(received), ...lists].join('\t'),
          ];
        },
      });
    }
    return files;
  },
};

export const pageRankFlow: FlowDriver = {
  parameters: PARAMETERS,
  dataflow({ input, parameters, accumulator }) {
    const lines = accumulator('lines');
    const parse = (line: string): Pair<string, string[]>[] => {
      lines.add();
      return parseLinks(line);
    };
    const graph = input.flatMap(parse).partitionByKey().cache();
    let sent = graph.flatMap(([page, links]) => shares(page, links, INITIAL_RANK));
    for (
      let roundsLeft = countParameter(parameters, 'iterations', ITERATIONS);
      roundsLeft > 1;
      roundsLeft--
    ) {
      const ranks = sent.reduceByKey(add).mapValues(rankOf);
      sent = graph.join(ranks).flatMap(([page, [links, rank]]) => shares(page, links, rank));
    }
    return sent.reduceByKey(add).map(([page, received]) => `${page} ${rankOf(received)}`);
  },
};

export const pageRank: Example = {
  ...pageRankRounds,
  ...pageRankFlow,
  ordered: false,
  sequential(input, parameters) {
    const lines = [...input];
    const graph = lines.flatMap(parseLinks);
    let ranks = new Map<string, number>();
    for (
      let roundsLeft = countParameter(parameters, 'iterations', ITERATIONS);
      roundsLeft > 0;
      roundsLeft--
    ) {
      const received = new Map<string, number>();
      for (const [page, links] of graph) {
        for (const [to, share] of shares(page, links, ranks.get(page) ?? INITIAL_RANK))
          received.set(to, (received.get(to) ?? 0) + share);
      }
      ranks = new Map(Array.from(received, ([page, sum]) => [page, rankOf(sum)]));
    }
    return { lines: Array.from(ranks, (entry) => entry.join(' ')), counters: counted('lines', lines.length) };
  },
  // As on the web, a few pages get most of the links.
  *generate(random, pages) {
    const address = (page: number): string => `example.org/wiki/${wordAt(page)}`;
    for (let page = 0; page < pages; page++) {
      const length = random.int(1 + Math.min(LINKS_MAX, Math.ceil(pages / 4)));
      yield [page, ...Array.from({ length }, () => zipf(random, pages))].map(address).join(' ');
    }
  },
};
