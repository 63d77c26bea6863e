/**
 * Checks that one seed gives one run of an application or a server: the same events, history and logs, byte for byte.
 * Two new processes do each batch of seeds in opposite orders, beside a busy loop. So each run follows other runs in
 * the two, and the first ones meet cold caches in only one.
 */
import { resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { Command } from 'commander';
import { RAFT_TARGET, buildRaftServers } from '../../fixtures/external/raft/build.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { LIBRARIES_MISSING } from '../../support/libraries.ts';
import { transcribeInChild } from './child.ts';
import { type Job, listDifferences, locateTarget } from './transcript.ts';

const BATCH_MAX = 450;
const RAFT = 'raft-server';

const command = new Command('npm run tool -- determinism')
  .argument('[targets...]', `folders of test/libraries, target files, or ${RAFT}`, [
    'express',
    'fastify',
    'bullmq',
    'pg-boss',
  ])
  .option('--seeds <count>', 'the number of seeds, which go to the targets in turn', Number, 1000)
  .option('--first <seed>', 'the first seed', Number, 1)
  .option(
    '--batch <count>',
    'the seeds of each pair of processes; more save starts, and need memory',
    Number,
    100,
  )
  .option('--time-limit <time>', 'the simulated time of a run; an outage needs 15s')
  .option('--nemesis <faults>', 'as in splitbrain test')
  .option('--search', 'pick the faults, the network and the disks as splitbrain explore does')
  .parse();
const [names] = command.processedArgs;
const { seeds, first, batch, search: isSearch, ...options } = command.opts();
if (LIBRARIES_MISSING !== undefined) command.error(`This tool ${LIBRARIES_MISSING}.`);
if (!Number.isInteger(seeds) || seeds < names.length)
  command.error(`--seeds: expected a whole number of at least ${names.length}, one for each target`);
if (!Number.isInteger(first)) command.error('--first: expected a whole number');
// The jobs of a batch are one argument, whose length the system limits.
if (!Number.isInteger(batch) || batch < 1 || batch > BATCH_MAX)
  command.error(`--batch: expected a whole number from 1 to ${BATCH_MAX}`);

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const tallies = names.map((name) => ({ name, runs: 0, differed: 0, passed: 0, succeeded: 0, faults: [] }));
const findTally = (seed: number) => tallies[(seed - first) % tallies.length];

const servers = temporaryDirectory();
process.on('exit', servers.remove);
const param = names.includes(RAFT) ? await buildRaftServers(servers.path) : undefined;

function createJob(seed: number): Job {
  const { name } = findTally(seed);
  if (name === RAFT) return { target: RAFT_TARGET, seed, options: { ...options, param }, isSearch };
  return { target: name.includes('/') ? resolve(name) : locateTarget(name), seed, options, isSearch };
}

async function compare(jobs: readonly Job[]): Promise<void> {
  const [forward, backward] = await Promise.all([
    transcribeInChild(jobs),
    transcribeInChild(jobs.toReversed()),
  ]);
  for (const [at, { seed }] of jobs.entries()) {
    const { valid, objections, succeeded, faults } = forward[at];
    const differences = listDifferences(forward[at], backward.at(-1 - at));
    const tally = findTally(seed);
    for (const difference of differences) print(`${tally.name}, seed ${seed} DIFFERS in its ${difference}`);
    if (valid !== true)
      print(
        `${tally.name}, seed ${seed} ${valid === false ? 'failed' : 'is unknown'}: ${objections.join('; ')}`,
      );
    tally.runs++;
    tally.differed += Number(differences.length > 0);
    tally.passed += Number(valid === true);
    tally.succeeded += succeeded;
    tally.faults.push(...faults);
  }
}

new Worker('for (;;);', { eval: true }).unref();
for (let done = 0; done < seeds; done += batch) {
  const length = Math.min(batch, seeds - done);
  print(`[${Math.round(process.uptime())} s] seeds ${first + done} to ${first + done + length - 1}`);
  await compare(Array.from({ length }, (_, at) => createJob(first + done + at)));
}
for (const { name, runs, differed, passed, succeeded, faults } of tallies) {
  const families = [...Map.groupBy(faults.sort(), String)].map(
    ([family, { length }]) => `${length} ${family}`,
  );
  print(
    `${name}: ${differed} of ${runs} seeds differed; ${passed} passed, ${succeeded} operations succeeded`,
  );
  print(`  ${faults.length} confirmed faults: ${families.join(', ')}`);
}
// Runs in which nothing works are equal too.
const holds = tallies.every(
  ({ differed, passed, faults }) => differed === 0 && passed > 0 && faults.length > 0,
);
const verdict = holds
  ? 'Every seed gave one run.'
  : 'FAILED: each target needs equal runs, a pass and a fault.';
print(`[${Math.round(process.uptime())} s] ${verdict}`);
process.exitCode = holds ? 0 : 1;
