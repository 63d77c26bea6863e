/**
 * The pages that can be reached from the first pages of the input, by a breadth-first search. Each step builds on the
 * one before, so the lineage grows, and checkpoints cut it. Only the dataflow engine has a driver for it.
 */
import type { JsonObject } from '../../../harness/base/json.ts';
import type { Pair } from './api.ts';
import { counted, countParameter, fieldsOf, wordAt, type Example, type FlowDriver } from './example.ts';

const STEPS_PER_CHECKPOINT = 2;
/** A generated page has fewer links than this. */
const LINKS_BOUND = 3;

function parseSettings(parameters: JsonObject): { readonly sources: number; readonly iterations: number } {
  return {
    sources: countParameter(parameters, 'sources', 1),
    iterations: countParameter(parameters, 'iterations', 10),
  };
}

function parseLinks(line: string): Pair<string, string>[] {
  const [page, ...links] = fieldsOf(line);
  return links.map((link) => [page, link]);
}

export const reachableFlow: FlowDriver = {
  parameters: ['sources', 'iterations'],
  dataflow({ input, parameters, accumulator }) {
    const { sources, iterations } = parseSettings(parameters);
    const lines = accumulator('lines');
    const pages = input.flatMap((line) => fieldsOf(line).slice(0, 1));
    const unpartitioned = input.flatMap((line) => {
      lines.add();
      return parseLinks(line);
    });
    const links = unpartitioned.partitionByKey();
    const first = new Set(pages.take(sources));
    let reached = pages.filter((page) => first.has(page));
    for (let step = 1; step <= iterations; step++) {
      const next = links.join(reached.map((page) => [page, null])).map(([, [link]]) => link);
      reached = reached.union(next).distinct();
      if (step % STEPS_PER_CHECKPOINT === 0) reached = reached.checkpoint();
    }
    return reached;
  },
};

export const reachable: Example = {
  ...reachableFlow,
  ordered: false,
  sequential(input, parameters) {
    const { sources, iterations } = parseSettings(parameters);
    const lines = [...input];
    const rows = lines.map(fieldsOf).filter((row) => row.length > 0);
    let reached = new Set(rows.slice(0, sources).map(([page]) => page));
    for (let step = 0; step < iterations; step++) {
      const linked = rows.filter(([page]) => reached.has(page)).flat();
      reached = new Set([...linked, ...reached]);
    }
    return { lines: [...reached], counters: counted('lines', lines.length) };
  },
  *generate(random, pages) {
    for (let page = 0; page < pages; page++) {
      const links = Array.from({ length: random.int(LINKS_BOUND) }, () => random.int(pages));
      yield [page, ...links].map(wordAt).join(' ');
    }
  },
};
