/** The systems in which the tool counts findings. Their order is random but fixed, so the first are a fair sample. */
import { createRandom } from '../../../harness/base/random.ts';
import { attempt } from '../../../harness/base/attempt.ts';
import { ResultFile } from '../figures/result-file.ts';
import { readResults } from '../mutants/results.ts';
import { type Bug, copyServers, readBugs } from '../mutants/yardstick/bugs.ts';
import { readYardstick } from '../mutants/yardstick/results.ts';

export interface Subject {
  /** `raft.no-dedup`, `sloppy-quorum`, or the names of two bugs with a plus between them. */
  readonly name: string;
  /** The arguments of `explore` that name the system. Undefined if two patches change the same code. */
  readonly prepare: (directory: string) => string[] | undefined;
  /** For a pair: each bug alone. */
  readonly parts?: readonly Subject[];
}

export interface Row {
  readonly name: string;
  readonly runs: number;
  /** The names of the symptoms of each finding. */
  readonly findings: readonly (readonly string[])[];
  /** Whether the report says of each finding that it may be the same bug as another. */
  readonly isUndecided: boolean;
  /** For a pair: whether each bug alone fails one of the search's failing seeds that the other bug passes. */
  readonly bothShow?: boolean;
}

export const RESULTS = new ResultFile<Row>(new URL('./results.json', import.meta.url));

/** Both bugs of a pair must show in one search, so pairs have only bugs that a search alone has found this soon. */
const QUICK_SECONDS = 4;

export async function listSingleBugs(): Promise<Subject[]> {
  const variants = readResults()
    .filter(({ runtime, variant }) => runtime === 'sim' && variant !== 'correct')
    .map(({ target, variant }) => ({
      name: `${target}.${variant}`,
      prepare: () => [target, '--variant', variant],
    }));
  return createRandom('bugs').shuffle([...variants, ...(await readBugs()).map((bug) => plant([bug]))]);
}

export async function listPairs(): Promise<Subject[]> {
  const quick = readYardstick('search').filter(({ search }) => search.seconds <= QUICK_SECONDS);
  const bugs = (await readBugs()).filter((bug) => quick.some(({ name }) => name === bug.name));
  const pairs = bugs.flatMap((first, index) =>
    bugs
      .slice(index + 1)
      .filter(({ target }) => target === first.target)
      .map((second) => ({ ...plant([first, second]), parts: [plant([first]), plant([second])] })),
  );
  return createRandom('pairs').shuffle(pairs);
}

function plant(bugs: readonly Bug[]): Subject {
  const patched = { target: bugs[0].target, patch: bugs.flatMap(({ patch }) => patch) };
  return {
    name: bugs.map(({ name }) => name).join('+'),
    prepare: (directory) => attempt(() => [copyServers(patched, directory).target]),
  };
}
