/**
 * Sends one copy of each request of a scene. The application's memory and the test's mocks are as the test has left
 * them, so a copy may take another path than the test's own request. It would then pass without testing anything.
 */
import type { Noise } from '../judge/noise.ts';
import type { RecordedSelection } from '../record/coverage.ts';
import type { Selection } from '../selection.ts';
import type { Stage, Trial } from '../stage.ts';

const ALONE = { order: [0] };

/** Returns the pairs that are worth racing, or why the scene cannot be raced. */
export async function sendFirstCopies(
  stage: Stage,
  selection: RecordedSelection,
  noise: Noise,
): Promise<Selection | string> {
  const { step, unwritten } = selection.scene;
  const firstRuns: Trial[] = [];
  const idle: string[] = [];
  for (const name of new Set(selection.pairs.flat().filter((other) => other !== step.name))) {
    const run = await stage.run([name], ALONE);
    // It writes in neither state, as a request with invalid input does.
    if (unwritten.includes(name) && !noise.hasEffect(run)) idle.push(name);
    else firstRuns.push(run);
  }
  const pairs = selection.pairs.filter((pair) => !pair.some((name) => idle.includes(name)));
  if (pairs.length === 0) return { ...selection, pairs, firstRuns };
  const own = await stage.run([step.name], ALONE, { isCareful: true });
  return findObstacle(own, step.tables, stage) ?? { ...selection, pairs, firstRuns: [own, ...firstRuns] };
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
  const lost = tables.find((table) => !written.has(table))?.replace(/^\S+ /, '');
  return lost && stage.explainUnrepeated(`its copy did not write to \`${lost}\``);
}
