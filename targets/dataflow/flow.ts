/** The driver programs of the dataflow engine. A program gets the input as a dataset, and returns the output as one. */
import { received, type Json } from '../../harness/base/json.ts';
import type { Engine } from '../batch/driver.ts';
import { asJson } from '../batch/records.ts';
import { splitsOf } from '../batch/splits.ts';
import { synchronous, WrongRecord } from '../batch/user-code.ts';
import type { DataflowJob } from '../lib/batch-jobs/api.ts';
import { Dataset } from './dataset.ts';
import { textOf } from './lineage.ts';

export const dataflow: Engine = (exported, driver) => {
  const job = exported as DataflowJob;
  const splits = splitsOf(driver.job.input, driver.job.splitBytes);
  const input = new Dataset<string>({ driver, datasets: 0 }, textOf(splits));
  const output = synchronous(
    'dataflow' in job ? job.dataflow({ ...driver.context, input, broadcast }) : input.mapReduce(job),
  );
  if (!(output instanceof Dataset)) throw new WrongRecord(output, 'a dataset of lines');
  return Dataset.save(output);
};

function broadcast<T extends Json>(value: T): { readonly value: T } {
  return frozen({ value: received(asJson(value)) as T });
}

function frozen<T>(value: T): T {
  if (typeof value === 'object' && value !== null) Object.values(value).forEach(frozen);
  return Object.freeze(value);
}
