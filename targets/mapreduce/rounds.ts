/**
 * MapReduce (Dean and Ghemawat, OSDI 2004). A round has two stages. A map task reads a split, combines, partitions and
 * sorts its pairs, and leaves them on its worker. A reduce task merges its partition of all of them, and writes a file.
 * Rounds share nothing but files, so an iterative job reads and writes all its data in every round.
 */
import type { Driver, Engine, OpenTask } from '../batch/driver.ts';
import type { Split, StagePlan } from '../batch/protocol.ts';
import { hashPartition } from '../lib/batch-jobs/keys.ts';
import { asJson, asPartition, sampleOf, textWriter } from '../batch/records.ts';
import { splitsOf } from '../batch/splits.ts';
import { reducer, shuffleReader, shuffleWriter } from '../batch/task/shuffle.ts';
import { synchronous, WrongRecord } from '../batch/user-code.ts';
import type { AnyRound, Files, MapReduceJob, Rounds } from '../lib/batch-jobs/api.ts';

export const mapReduce: Engine = (exported, driver) => {
  const job = exported as MapReduceJob;
  const outputs: unknown[] = [];
  const rounds: Rounds = {
    ...driver.context,
    input: driver.job.input,
    run(input, round) {
      const output = runRound(driver, input, round, `of round ${outputs.length + 1}`);
      outputs.push(output);
      return output;
    },
    read: (files, sample = Infinity) => readLines(driver, files, sample),
  };
  const output = 'mapreduce' in job ? job.mapreduce(rounds) : rounds.run(rounds.input, job);
  if (!outputs.includes(synchronous(output))) throw new WrongRecord(output, 'the output of a round');
  return output;
};

function runRound(driver: Driver, input: Files, round: AnyRound, label: string): Files {
  const { partitions = driver.job.partitions } = round;
  const splits = splitsOf(input, driver.job.splitBytes);
  const mapStage = driver.stage(
    planOver(splits, `map ${label}`),
    mapTask(splits, { ...round, partitions }, label),
  );
  const plan = { name: `reduce ${label}`, tasks: partitions, parents: [mapStage] };
  return (driver.run(plan, reduceTask(mapStage, round, label)) as Files[]).flat();
}

function mapTask(
  splits: readonly Split[],
  round: AnyRound & { readonly partitions: number },
  label: string,
): OpenTask {
  const { combine, partition, partitions } = round;
  return ({ io, user, partition: task }) => {
    const lines = io.lines(splits[task]);
    const output = shuffleWriter(
      { order: 'sorted', combine: combine && user.one(`combine ${label}`, combine, asJson) },
      partitions,
      partition ? user.one(`partition ${label}`, partition, asPartition(partitions)) : hashPartition,
    );
    const map = user.many(`map ${label}`, round.map, output.sink);
    return { output, compute: () => io.feed(lines(), map, splits[task]) };
  };
}

function reduceTask(mapStage: number, round: AnyRound, label: string): OpenTask {
  return (task) => {
    const output = textWriter();
    const reduce = reducer(task, label, round, output.sink);
    return { output, compute: shuffleReader(task, mapStage, { order: 'sorted' }, reduce) };
  };
}

function readLines(driver: Driver, files: Files, sample: number): string[] {
  const splits = splitsOf(files, driver.job.splitBytes);
  const parts = driver.run(planOver(splits, 'read'), ({ io, partition }) => {
    const lines = io.lines(splits[partition]);
    const kept: string[] = [];
    const sampled = (): string[] => sampleOf(lines(), Math.ceil(sample / splits.length));
    return { output: () => kept, compute: () => io.feed(sampled(), (line) => kept.push(line)) };
  });
  return (parts as string[][]).flat();
}

function planOver(splits: readonly Split[], name: string): StagePlan {
  return { name, tasks: splits.length, parents: [], hosts: splits.map(({ hosts }) => hosts) };
}
