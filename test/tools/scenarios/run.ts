/**
 * `npm run tool -- scenarios`: prints a digest of what 200 seeds give, for each kind of system, runtime and command,
 * and then the simulator's checksums. A change that must keep all seeds prints the same lines as its base. The lines
 * depend on the machine's programs and rights, so compare two checkouts on one machine.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Command } from 'commander';

const command = new Command('npm run tool -- scenarios')
  .argument('[checkout]', 'the root of the checkout to record', '.')
  .option('--no-checksums', 'only plan the runs, which takes seconds and not minutes')
  .parse();
const root = resolve(command.processedArgs[0]);
const load = (path: string) => import(pathToFileURL(join(root, 'harness', path)).href);
await load('register.ts');
const { loadSubject } = await load('plan/plan.ts');
const { planTest } = await load('plan/test.ts');
const { planSearch } = await load('plan/search.ts');
const { planCap } = await load('plan/cap.ts');
const { simulate } = await load('explore/evaluate/simulate.ts');
const PROGRAMS = Object.keys((await load('stock/registry.ts')).targets);

// Released checkouts have the older name.
const FOLDER = existsSync(join(root, 'harness', 'external')) ? 'external' : 'outside';
const fixture = (path: string): string => join(root, 'test/fixtures', FOLDER, path);
const SERVERS = [
  ...['etcd', 'redis', 'postgres', 'nats', 'zookeeper', 'galera'].map((name) =>
    join(root, 'targets', FOLDER, `${name}.ts`),
  ),
  ...['tally', 'journal', 'shop'].map((name) => fixture(`${name}/target.ts`)),
];
const APPLICATIONS = [
  fixture('app/tickets.ts'),
  join(root, 'test/libraries/express/target.ts'),
  fixture('app/jobs.ts'),
];
const OPTIONS = [
  {},
  { nemesis: 'kill,pause', timeLimit: '12s', rate: '40' },
  { claims: 'all', operationTimeout: '2s' },
  { sim: 'latency=2' },
];
const SEEDS = Array.from({ length: 200 }, (_, at) => String(at + 1));
// The compose files only need values.
Object.assign(process.env, { NODE_IMAGE: 'node', IMAGE: 'app' });

const normalize = (text: string): string => text.replaceAll(root, '').replaceAll(`/${FOLDER}/`, '/*/');
const print = (line: string): void => void process.stdout.write(`${normalize(line)}\n`);
const digest = (value: unknown): string =>
  createHash('sha256')
    .update(normalize(JSON.stringify(value)))
    .digest('hex')
    .slice(0, 16);

async function describePlan(plan, target: string, options): Promise<string> {
  try {
    const subject = await loadSubject(target, options, plan === planSearch ? 'sim' : undefined);
    const { createScenario, requirements } = plan(subject, options);
    return digest([requirements, SEEDS.map((seed) => createScenario(seed))]);
  } catch (error) {
    if (error.name !== 'UsageError') throw error;
    return `refused: ${error.message.split('\n')[0]}`;
  }
}

async function printScenarios(target: string, changes): Promise<void> {
  for (const runtime of [undefined, 'sim', 'process', 'docker'])
    for (const options of changes.map((change) => ({ runtime, ...change })))
      for (const plan of [planTest, planSearch])
        print(
          `${plan.name} ${target} ${JSON.stringify(options)} ${await describePlan(plan, target, options)}`,
        );
}

/** The seeds go to the targets in turn, and every other round of them is a search. */
async function printChecksums(targets: readonly string[], options): Promise<void> {
  for (const [at, seed] of SEEDS.entries()) {
    const target = targets[at % targets.length];
    const plan = Math.floor(at / targets.length) % 2 === 0 ? planSearch : planTest;
    const all = { runtime: 'sim', ...options, ...(plan === planTest && { interval: '500ms' }) };
    const { createScenario, testbed } = plan(await loadSubject(target, all), all);
    const { checksum, history } = await simulate(createScenario(seed), testbed);
    print(`${plan.name} ${target} seed ${seed}: ${checksum}, ${history.length} entries ${digest(history)}`);
  }
}

for (const target of PROGRAMS) await printScenarios(target, target === 'raft' ? OPTIONS : [{}]);
for (const target of [...SERVERS, ...APPLICATIONS, fixture('app/server.ts')])
  await printScenarios(target, OPTIONS);
await printScenarios(fixture('app/server.ts'), [{ param: 'composed=true' }]);
for (const runtime of ['sim', 'process', 'docker']) {
  const { targets } = await planCap(['raft'], { runtime, runs: '200', seed: '1', out: tmpdir() });
  print(`planCap raft ${runtime} ${digest(targets[0].cells)}`);
}
if (command.opts().checksums) {
  await printChecksums(PROGRAMS, { timeLimit: '2s' });
  await printChecksums(APPLICATIONS, { timeLimit: '1500ms', rate: '15', concurrency: '3' });
}
