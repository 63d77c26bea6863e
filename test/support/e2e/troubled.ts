/** A project whose target loses its values when it is killed. Each workload adds a threat to the run's report. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './cli.ts';
import { FORGETFUL_NODE } from './forgetful.ts';

const TARGET = `
import { clients, limit } from 'splitbrain';
import { send } from '${ROOT}harness/platform/process/group.ts';
import { outsideHost } from '${ROOT}harness/simulator/builtins/modules/resolve.ts';
import { limitEvents } from '${ROOT}harness/simulator/guard/run-away.ts';
${FORGETFUL_NODE.replace('serve({', 'serve({ spin() { limitEvents(500); for (;;); }, die: () => die(),')}
const die = () => outsideHost(() => send(process.pid, 'SIGKILL'));
const verdict = (valid, more) => ({ valid, summary: 'as it is', problems: [], ...more });
const checkers = (checks) =>
  [...Object.entries(checks).map(([name, check]) => ({ name, check })), ...register.checkers];
// Right for a whole run, and a false alarm for a part of one.
const hasty = checkers({
  ended: (history) => verdict(history.at(-1).key === 'end'),
  logged: (_, { logs }) => verdict(logs.n1.length > 0),
});
hasty.push({ name: 'sure', prefixClosed: true, check: (all) => verdict(all.every(({ f }) => f !== 'start-kill')) });
const once = (f) => clients(limit(1, fromFunction(() => ({ f, key: 'end', value: null }))));
const workloads = {
  plain: {},
  whole: { checkers: hasty, finalGenerator: () => once('read') },
  killed: { checkers: hasty, finalGenerator: die },
  spinning: { finalGenerator: () => once('spin') },
  dying: { finalGenerator: () => once('die') },
  unruly: { checkers: checkers({
    throwing() { throw new Error('lost'); },
    leaving: () => process.exit(3),
    hoarding() { for (const hoard = []; ; ) hoard.push(new Array(10_000).fill(0.5)); },
    sloppy: () => verdict(false, { problems: [null, { title: 'Sloppy', figures: [{ shape: 'lanes' }] }] }),
    unwritable: () => verdict(false, { details: { count: 1n } }),
  }) },
  hanging: { checkers: checkers({ hanging: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0) }) },
};
export default defineTarget({
  name: 'troubled', summary: 'a register that forgets', nodeModule: import.meta.url, nodes: 1,
  workloads: Object.entries(workloads).map(([name, changes]) => ({ ...register, name, ...changes })),
  claims: [{ property: 'linearizable', checker: 'linearizable', under: 'any' }],
});
`;

/** Options under which the target loses a value. */
export const LOSING = '--nemesis kill:one --time-limit 3s --rate 50 --concurrency 2';
export const TEST = `test ./target.mts --runtime sim --seed 1 --interval 500ms ${LOSING}`;

/** Makes the project in this directory, and returns the directory. */
export function troubledProject(directory: string): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'target.mts'), TARGET);
  return directory;
}

/** The newest run of a project: its results, the verdict of each check, and the verdict in the title of its page. */
export function newestRun(project: string) {
  const read = (file: string): string => readFileSync(join(project, 'store/latest', file), 'utf8');
  const results = JSON.parse(read('results.json'));
  const checks = Object.fromEntries(results.checks.map(({ checker, valid }) => [checker, valid]));
  return { results, checks, read, page: /<title>(\w+)/.exec(read('report.html'))?.[1] };
}
