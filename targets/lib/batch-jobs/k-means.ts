/**
 * k-means by Lloyd's algorithm. In each pass the driver sends the centres to all tasks, and gets the clusters back.
 *
 * While there are fewer than k clusters, the point that is farthest from all centres becomes a centre (Gonzalez, 1985).
 * That one rule chooses the first centres, one in each well-separated cluster, and replaces a centre that has lost all
 * its points. So the result has k centres, unless the input has fewer different points.
 */
import { equal, type JsonObject } from '../../../harness/base/json.ts';
import type { Files, Pair } from './api.ts';
import {
  counted,
  countParameter,
  wordsOf,
  type Example,
  type FlowDriver,
  type RoundsDriver,
} from './example.ts';

type Point = readonly number[];
/** The points that are nearest to a centre. `distance` is the squared distance of the farthest from that centre. */
type Cluster = {
  readonly points: number;
  readonly sums: Point;
  readonly farthest: Point;
  readonly distance: number;
};
type IndexedCluster = Pair<number, Cluster>;

/** Up to this k, each pass adds one centre. Above, it adds several, so that a job has few stages. */
const SEEDING_PASSES = 32;

/** The line's point, or none if the line is empty. It must have as many coordinates as `centre`. */
function parsePoint(line: string, centre?: Point): Point[] {
  const words = wordsOf(line);
  // A word such as 1.000 is rejected as ambiguous, because it can mean one or a thousand.
  const invalid = words.find((word) => !Number.isSafeInteger(Number(word)) || /\.\d{3}$/.test(word));
  if (invalid !== undefined)
    throw new TypeError(`expected whole numbers separated by spaces or tabs, got "${invalid}"`);
  if (words.length === 0) return [];
  if (centre !== undefined && centre.length !== words.length)
    throw new RangeError(`expected ${centre.length} coordinates as in the first point, got ${words.length}`);
  return [words.map(Number)];
}

/** Assigns a point to the nearest centre. Of two centres at the same distance, the earlier one wins. */
function assign(point: Point, centres: readonly Point[]): IndexedCluster {
  let nearest = 0;
  // The first pass has no centres. Equal positive distances then make the first point the first centre.
  let shortest = centres.length === 0 ? 1 : Infinity;
  for (const [index, centre] of centres.entries()) {
    const distance = point.reduce((sum, value, axis) => sum + (value - centre[axis]) ** 2, 0);
    if (distance >= shortest) continue;
    nearest = index;
    shortest = distance;
  }
  return [nearest, { points: 1, sums: point, farthest: point, distance: shortest }];
}

/** Tolerates missing coordinates, because `parsePoint` can reject such points only from the second pass on. */
function merge(a: Cluster, b: Cluster): Cluster {
  const { farthest, distance } = b.distance > a.distance ? b : a;
  const sums = a.sums.map((sum, axis) => sum + (b.sums.at(axis) ?? 0));
  return { points: a.points + b.points, sums, farthest, distance };
}

function meanOf({ points, sums }: Cluster): Point {
  return sums.map((sum) => Math.round(sum / points));
}

function lineOf([index, cluster]: IndexedCluster): string {
  return [index, ...meanOf(cluster)].join(' ');
}

/** A cluster as a line of the file that a round hands to the driver, which needs only the mean of the sums. */
function rowOf([index, cluster]: IndexedCluster): string {
  return [index, cluster.distance, ...meanOf(cluster), ...cluster.farthest].join(' ');
}

function parseCluster(row: string): IndexedCluster {
  const [index, distance, ...coordinates] = wordsOf(row).map(Number);
  const half = coordinates.length / 2;
  return [
    index,
    { points: 1, distance, sums: coordinates.slice(0, half), farthest: coordinates.slice(half) },
  ];
}

/** Calls `pass` until the centres converge or the iterations are used up. Passes that add centres do not count. */
function iterate(
  parameters: JsonObject,
  pass: (centres: readonly Point[]) => readonly IndexedCluster[],
): void {
  const k = countParameter(parameters, 'k', 3);
  let iterationsLeft = countParameter(parameters, 'iterations', 10);
  let centres: readonly Point[] = [];
  while (iterationsLeft > 0) {
    const numbered = pass(centres).toSorted(([a], [b]) => a - b);
    const clusters = numbered.map(([, cluster]) => cluster);
    const centresWithPoints = numbered.flatMap(([index]) => centres.slice(index, index + 1));
    const newCentres = clusters
      .filter(({ distance }) => distance > 0)
      .sort((a, b) => b.distance - a.distance)
      .slice(0, Math.min(k - centresWithPoints.length, Math.ceil(k / SEEDING_PASSES)))
      .map(({ farthest }) => farthest);
    if (newCentres.length > 0) {
      centres = [...centresWithPoints, ...newCentres];
      continue;
    }
    const means = clusters.map(meanOf);
    if (equal(means, centres)) return;
    centres = means;
    iterationsLeft--;
  }
}

const PARAMETERS = ['k', 'iterations'];

export const kMeansRounds: RoundsDriver = {
  parameters: PARAMETERS,
  mapreduce({ input, parameters, accumulator, run, read }) {
    const lines = accumulator('lines');
    let last: Files = [];
    iterate(parameters, (centres) => {
      last = run(input, {
        map(line) {
          if (centres.length === 0) lines.add();
          return parsePoint(line, centres.at(0)).map((point) => assign(point, centres));
        },
        combine: merge,
        reduce: (index, clusters) => [rowOf([index, clusters.reduce(merge)])],
        partitions: 1,
      });
      return read(last).map(parseCluster);
    });
    return run(last, {
      map: (line) => [parseCluster(line)],
      reduce: (index, [cluster]) => [lineOf([index, cluster])],
      partitions: 1,
    });
  },
};

export const kMeansFlow: FlowDriver = {
  parameters: PARAMETERS,
  dataflow({ input, parameters, accumulator, broadcast }) {
    const lines = accumulator('lines');
    let points = input.flatMap((line) => {
      lines.add();
      return parsePoint(line);
    });
    let last = points.map((point) => assign(point, []));
    iterate(parameters, (known) => {
      const centres = broadcast(known);
      last = points.map((point) => assign(point, centres.value)).reduceByKey(merge, 1);
      const clusters = last.collect();
      const firstPoint = clusters.at(0)?.[1].farthest;
      // Later passes must not count the lines again, and can check each point against the first.
      if (known.length === 0) points = input.flatMap((line) => parsePoint(line, firstPoint)).cache();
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
    let last: IndexedCluster[] = [];
    iterate(parameters, (centres) => {
      const assigned = lines
        .flatMap((line) => parsePoint(line, centres.at(0)))
        .map((point) => assign(point, centres));
      const groups = [...Map.groupBy(assigned, ([index]) => index)];
      last = groups.map(([index, group]) => [index, group.map(([, cluster]) => cluster).reduce(merge)]);
      return last;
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
