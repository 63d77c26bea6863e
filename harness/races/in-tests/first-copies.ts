/**
 * Sends one copy of each request of a scene. The application's memory and the test's mocks are as the test has left
 * them, so a copy may take another path than the test's own request. It would then pass without testing anything.
 */
import type { PairContext } from '../pair.ts';
import { type RecordedSelection, describeUnraced } from '../record/coverage.ts';
import { findOccurrence } from '../record/scenes.ts';
import type { Selection } from '../selection.ts';
import type { Stage, Trial } from '../stage.ts';

const ALONE = { order: [0] };

/** Returns the pairs that can be raced. The others are doubted, or dropped if they have nothing to race. */
export async function sendFirstCopies(
  selection: RecordedSelection,
  { stage, tally, noise }: Pick<PairContext, 'stage' | 'tally' | 'noise'>,
): Promise<Selection> {
  const { name, tables } = selection.scene.step;
  const firstRuns: Trial[] = [];

  async function tryNeighbour(neighbour: string, pair: Selection['pairs'][number]): Promise<boolean> {
    const { other } = findOccurrence(selection.scene, pair);
    const run = await stage.run([neighbour], ALONE);
    firstRuns.push(run);
    const lead = `${neighbour} was not raced with ${name}`;
    const obstacle = other.findObstacle?.();
    if (obstacle !== undefined) {
      tally.doubt(pair, `${lead}: ${obstacle}`);
      return false;
    }
    if (other.tables.length > 0 || noise.hasEffect(run)) return true;
    // It writes in neither state, as a request with invalid input does.
    tally.drop(pair);
    if (run.outcomes[0].type === 'failed') tally.note(`${lead}, because it fails if it comes first.`);
    return false;
  }

  const pairs = [];
  for (const pair of selection.pairs) {
    const neighbour = pair.find((other) => other !== name);
    if (neighbour === undefined || (await tryNeighbour(neighbour, pair))) pairs.push(pair);
  }
  if (pairs.length + selection.breaks.length === 0) return { ...selection, pairs, firstRuns };
  const own = await stage.run([name], ALONE, { isCareful: true });
  const obstacle = findObstacle(own, tables, stage);
  if (obstacle !== undefined) tally.doubt([name], describeUnraced(name, obstacle).sentence);
  return { ...selection, pairs: obstacle === undefined ? pairs : [], firstRuns: [own, ...firstRuns] };
}

function findObstacle(
  { outcomes, changes }: Trial,
  tables: readonly string[],
  stage: Stage,
): string | undefined {
  const [{ type, message }] = outcomes;
  if (type === 'failed') return `its copy failed (${message})`;
  if (type === 'refused') return stage.explainUnrepeated(`its copy was refused (${message})`);
  const written = new Set(changes.map(({ service, table }) => `${service} ${table}`));
  const missing = tables
    .filter((name) => !written.has(name))
    .map((name) => ({ service: name.split(' ', 1)[0], table: name.replace(/^\S+ /, '') }));
  // The test's own request may have been recorded while its job was still in the queue.
  const lost = missing.find((one) => !stage.jobs.queues.has(one))?.table;
  return lost && stage.explainUnrepeated(`its copy did not write to \`${lost}\``);
}
