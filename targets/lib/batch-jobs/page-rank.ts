/**
 * PageRank. In each iteration, every line divides the rank of its page among its links. MapReduce must read, shuffle
 * and write the links each time. The dataflow engine keeps them in memory, and shuffles only ranks.
 */
import type { Pair } from './api.ts';
import {
  add,
  counted,
  countIn,
  fieldsOf,
  wordAt,
  zipf,
  type Example,
  type FlowDriver,
  type RoundsDriver,
} from './example.ts';

/** The initial rank of every page. */
const ONE = 10_000;
const DAMPING = 0.85;
const ITERATIONS = 10;
/** A generated page has up to this many links, and half as many on average. */
const LINKS_MAX = 50;

function linksIn(line: string): Pair<string, string[]>[] {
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
  return Math.round((1 - DAMPING) * ONE + DAMPING * received);
}

/** A value that MapReduce shuffles to a page: a share of rank, alone or with the page's own lists of links as text. */
type Mail = number | readonly [rank: number, ...lists: string[]];

function mailFrom(page: string, rank: number, lists: readonly string[]): Pair<string, Mail>[] {
  const own: Pair<string, Mail>[] = [[page, [0, ...lists]]];
  return own.concat(...lists.map((list) => shares(page, list === '' ? [] : list.split(' '), rank)));
}

function opened(mail: Mail): Exclude<Mail, number> {
  return typeof mail === 'number' ? [mail] : mail;
}

function merge(a: Mail, b: Mail): Mail {
  if (typeof a === 'number' && typeof b === 'number') return a + b;
  const [[rank, ...lists], [more, ...others]] = [opened(a), opened(b)];
  return [rank + more, ...lists, ...others];
}

const PARAMETERS = ['iterations'];

export const pageRankRounds: RoundsDriver = {
  parameters: PARAMETERS,
  mapreduce({ input, parameters, accumulator, run }) {
    const lines = accumulator('lines');
    const first = (line: string): Pair<string, Mail>[] => {
      lines.add();
      return linksIn(line).flatMap(([page, links]) => mailFrom(page, ONE, [links.join(' ')]));
    };
    const later = (line: string): Pair<string, Mail>[] => {
      const [page, rank, ...lists] = line.split('\t');
      return mailFrom(page, Number(rank), lists);
    };
    let files = input;
    for (let left = countIn(parameters, 'iterations', ITERATIONS); left > 0; left--) {
      files = run(files, {
        map: files === input ? first : later,
        combine: merge,
        reduce(page, mail) {
          const [received, ...lists] = opened(mail.reduce(merge));
          return [left === 1 ? `${page} ${rankOf(received)}` : [page, rankOf(received), ...lists].join('\t')];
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
      return linksIn(line);
    };
    const graph = input.flatMap(parse).partitionByKey().cache();
    let sent = graph.flatMap(([page, links]) => shares(page, links, ONE));
    for (let left = countIn(parameters, 'iterations', ITERATIONS); left > 1; left--) {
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
    const graph = lines.flatMap(linksIn);
    let ranks = new Map<string, number>();
    for (let left = countIn(parameters, 'iterations', ITERATIONS); left > 0; left--) {
      const received = new Map<string, number>();
      for (const [page, links] of graph) {
        for (const [to, share] of shares(page, links, ranks.get(page) ?? ONE))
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
