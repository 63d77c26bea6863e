/** Simulates and checks runs with the version of splitbrain in the working directory, and with its targets. */
import { pathToFileURL } from 'node:url';

const OPTIONS = { timeLimit: '10s', interval: '3s', rate: '30' };

const load = (file: string) => import(pathToFileURL(file).href);
await load('harness/register.ts');
const { evaluatorHere } = await load('harness/explore/evaluate/evaluate.ts');
const { RAFT_TARGET, buildRaftServers } = await load('test/fixtures/external/raft/build.ts');
const { locateTarget, planShortTest } = await load('test/tools/determinism/transcript.ts');

const [name, scratch] = process.argv.slice(2);
const { createScenario, testbed } = await (name === 'raft-server'
  ? planShortTest(RAFT_TARGET, { ...OPTIONS, param: await buildRaftServers(scratch) })
  : planShortTest(locateTarget(name), OPTIONS));
const evaluator = evaluatorHere(testbed);

process.on('disconnect', () => process.exit());
process.on('message', async (seed: string) => {
  const before = process.cpuUsage();
  const { operations } = await evaluator.evaluate(createScenario(seed));
  const { user, system } = process.cpuUsage(before);
  process.send({ operations, ms: (user + system) / 1000 });
});
