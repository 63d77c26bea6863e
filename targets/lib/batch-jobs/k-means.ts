/**
 * k-means by Lloyd's algorithm. In each pass the driver sends the centres to all tasks, and gets the clusters back.
 *
 * While there are fewer than k clusters, the point that is farthest from all centres becomes a centre (Gonzalez, 1985).
 * That one rule chooses the first centres, one in each well-separated cluster, and replaces a centre that has lost all
 * its points. So the result has k centres, unless the input has fewer different points.
 */
import { equal, type JsonObject } from '../../../harness/base/json.ts';
import type { Files, Pair } from './api.ts';
import { counted, countIn, wordsOf, type Example, type FlowDriver, type RoundsDriver } from './example.ts';

type Point = readonly number[];
/** The points that are nearest to a centre. `distance` is the squared distance of the farthest from that centre. */
type Cluster = {
  readonly points: number;
  readonly sums: Point;
  readonly farthest: Point;
  readonly distance: number;
};
/** A cluster, with the index of its centre. */
type Numbered = Pair<number, Cluster>;

/** Up to this k, each pass adds one centre. Above, it adds several, so that a job has few stages. */
const SEEDING_PASSES = 32;

/** @param centre any centre, which gives the number of coordinates */
function pointsIn(line: string, centre?: Point): Point[] {
  const words = wordsOf(line);
  // 1.000 can mean one or a thousand.
  const wrong = words.find((word) => !Number.isSafeInteger(Number(word)) || /\.\d{3}$/.test(word));
  if (wrong !== undefined)
    throw new TypeError(`expected whole numbers separated by spaces or tabs, got "${wrong}"`);
  if (words.length === 0) return [];
  if (centre !== undefined && centre.length !== words.length)
    throw new RangeError(`expected ${centre.length} coordinates as in the first point, got ${words.length}`);
  return [words.map(Number)];
}

/** Of two centres at the same distance, the earlier one wins. Without centres, all points are equally far. */
function assign(point: Point, centres: readonly Point[]): Numbered {
  let [best, least] = [0, centres.length === 0 ? 1 : Infinity];
  for (const [index, centre] of centres.entries()) {
    const distance = point.reduce((sum, value, axis) => sum + (value - centre[axis]) ** 2, 0);
    if (distance < least) [best, least] = [index, distance];
  }
  return [best, { points: 1, sums: point, farthest: point, distance: least }];
}

/** The first pass only finds the first point. Points with other numbers of coordinates are refused in the second. */
function merge(a: Cluster, b: Cluster): Cluster {
  const { farthest, distance } = b.distance > a.distance ? b : a;
  const sums = a.sums.map((sum, axis) => sum + (b.sums.at(axis) ?? 0));
  return { points: a.points + b.points, sums, farthest, distance };
}

function meanOf({ points, sums }: Cluster): Point {
  return sums.map((sum) => Math.round(sum / points));
}

function lineOf([index, cluster]: Numbered): string {
  return [index, ...meanOf(cluster)].join(' ');
}

/** A cluster as a line of the file that a round hands to the driver, which needs only the mean of the sums. */
function rowOf([index, cluster]: Numbered): string {
  return [index, cluster.distance, ...meanOf(cluster), ...cluster.farthest].join(' ');
}

function clusterIn(row: string): Numbered {
  const [index, distance, ...both] = wordsOf(row).map(Number);
  return [
    index,
    { points: 1, distance, sums: both.slice(0, both.length / 2), farthest: both.slice(both.length / 2) },
  ];
}

/** Makes passes over the points. The clusters of the last one are the result. */
function improve(parameters: JsonObject, pass: (centres: readonly Point[]) => readonly Numbered[]): void {
  const k = countIn(parameters, 'k', 3);
  let left = countIn(parameters, 'iterations', 10);
  for (let centres: readonly Point[] = []; ;) {
    const numbered = pass(centres).toSorted(([a], [b]) => a - b);
    const clusters = numbered.map(([, cluster]) => cluster);
    const kept = numbered.flatMap(([index]) => centres.slice(index, index + 1));
    const added = clusters
      .filter(({ distance }) => distance > 0)
      .sort((a, b) => b.distance - a.distance)
      .slice(0, Math.min(k - kept.length, Math.ceil(k / SEEDING_PASSES)));
    const next =
      added.length > 0 ? [...kept, ...added.map(({ farthest }) => farthest)] : clusters.map(meanOf);
    if (added.length === 0 && (--left === 0 || equal(next, centres))) return;
    centres = next;
  }
}

const PARAMETERS = ['k', 'iterations'];

export const kMeansRounds: RoundsDriver = {
  parameters: PARAMETERS,
  mapreduce({ input, parameters, accumulator, run, read }) {
    const lines = accumulator('lines');
    let last: Files = [];
    improve(parameters, (centres) => {
      last = run(input, {
        map(line) {
          if (centres.length === 0) lines.add();
          return pointsIn(line, centres.at(0)).map((point) => assign(point, centres));
        },
        combine: merge,
        reduce: (index, clusters) => [rowOf([index, clusters.reduce(merge)])],
        partitions: 1,
      });
      return read(last).map(clusterIn);
    });
    return run(last, {
      map: (line) => [clusterIn(line)],
      reduce: (index, [cluster]) => [lineOf([index, cluster])],
      partitions: 1,
    });
  },
};

export const kMeansFlow: FlowDriver = {
  parameters: PARAMETERS,
  dataflow({ input, parameters, accumulator, broadcast }) {
    const lines = accumulator('lines');
    let points = input.flatMap((line) => (lines.add(), pointsIn(line)));
    let last = points.map((point) => assign(point, []));
    improve(parameters, (known) => {
      const centres = broadcast(known);
      last = points.map((point) => assign(point, centres.value)).reduceByKey(merge, 1);
      const clusters = last.collect();
      const first = clusters.at(0)?.[1].farthest;
      if (known.length === 0) points = input.flatMap((line) => pointsIn(line, first)).cache();
      return clusters;
    });
    return last.map(lineOf);
  },
};

export const kMeans: Example = {
  ...kMeansRounds,
  ...kMeansFlow,
  ordered: false,
  sequential(input, parameters) {
    const lines = [...input];
    let last: Numbered[] = [];
    improve(parameters, (centres) => {
      const assigned = lines
        .flatMap((line) => pointsIn(line, centres.at(0)))
        .map((point) => assign(point, centres));
      const groups = [...Map.groupBy(assigned, ([index]) => index)];
      return (last = groups.map(([index, own]) => [index, own.map(([, cluster]) => cluster).reduce(merge)]));
    });
    return { lines: last.map(lineOf), counters: counted('lines', lines.length) };
  },
  *generate(random, lines) {
    const middles = Array.from({ length: 3 }, () => [random.int(1000), random.int(1000)]);
    for (let line = 0; line < lines; line++)
      yield random
        .pick(middles)
        .map((value) => value + random.int(200))
        .join(' ');
  },
};
