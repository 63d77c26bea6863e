/** The actions, which run the last stage of a lineage. None holds a whole partition, because that can have any size. */
import type { Json } from '../../harness/base/json.ts';
import type { Driver } from '../batch/driver.ts';
import { RESULTS_BYTES_MAX } from '../batch/protocol.ts';
import { asJson, asPair, sampleOf, textWriter } from '../batch/records.ts';
import type { Files, Key } from '../lib/batch-jobs/api.ts';
import { concatenated, planStage, type Lineage } from './lineage.ts';

/** A task that samples keys drops every second one when it holds this many times the size of the sample. */
const SAMPLES_HELD = 64;
/** Each stage of `take` covers this many times as many partitions as the one before. */
const TAKE_GROWTH = 4;

export function collect(driver: Driver, lineage: Lineage, name: string, most: number): Json[] {
  const parts = driver.run(planStage(lineage, name), (task) => {
    const records: Json[] = [];
    let length = 0;
    const compute = lineage.open(task, (record) => {
      // A value beyond the limit fails the job, so further records would only fill the memory.
      if (records.length === most || length > RESULTS_BYTES_MAX) return;
      records.push(asJson(record));
      length += JSON.stringify(record).length + 1;
    });
    return { compute, output: () => records };
  });
  return (parts as Json[][]).flat();
}

export function take(driver: Driver, lineage: Lineage, wanted: number): Json[] {
  if (!Number.isInteger(wanted) || wanted < 0) throw new RangeError('take() expects a non-negative integer');
  let records: Json[] = [];
  for (let from = 0, width = 1; from < lineage.partitions && records.length < wanted; width *= TAKE_GROWTH) {
    const batch = concatenated('first', [lineage], from, Math.min(width, lineage.partitions - from));
    records = [...records, ...collect(driver, batch, 'take', wanted - records.length)];
    from += width;
  }
  return records.slice(0, wanted);
}

export function count(driver: Driver, lineage: Lineage): number {
  const counts = driver.run(planStage(lineage, 'count'), (task) => {
    let records = 0;
    return { compute: lineage.open(task, () => records++), output: () => records };
  });
  return (counts as number[]).reduce((sum, records) => sum + records, 0);
}

export function sampleKeys(driver: Driver, lineage: Lineage, perPartition: number): Key[] {
  const samples = driver.run(planStage(lineage, 'sample'), (task) => {
    let keys: Key[] = [];
    let seen = 0;
    let stride = 1;
    const compute = lineage.open(task, (record) => {
      const [key] = asPair(record);
      if (seen++ % stride !== 0) return;
      keys.push(key);
      if (keys.length !== SAMPLES_HELD * perPartition) return;
      keys = keys.filter((_, at) => at % 2 === 0);
      stride *= 2;
    });
    return { compute, output: () => sampleOf(keys, perPartition) };
  });
  return (samples as Key[][]).flat();
}

/** Writes a line for each record. Returns the files of each partition. */
export function write(
  driver: Driver,
  lineage: Lineage,
  name: string,
  lineOf: (record: unknown) => unknown,
): readonly Files[] {
  return driver.run(planStage(lineage, name), (task) => {
    const output = textWriter();
    return { output, compute: lineage.open(task, (record) => output.sink(lineOf(record))) };
  }) as readonly Files[];
}
