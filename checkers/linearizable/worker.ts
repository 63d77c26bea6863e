/**
 * The thread that searches parts for worker-pool.ts: it loads the model once, then answers each part with its outcome.
 */
import { insideThread } from '../../harness/base/threads/thread.ts';
import { loadModel } from '../models/load.ts';
import { Calls } from './calls.ts';
import { Deadline } from './deadline.ts';
import { searchPart, type PartOutcome } from './part-search.ts';
import { Values } from '../common/values.ts';
import type { WorkerStart, WorkerTask } from './worker-pool.ts';

const thread = insideThread<WorkerStart, WorkerTask, PartOutcome>();
const { reference, settings, deadline: moment } = thread.data;
const deadline = Deadline.at(moment);
const { model } = await loadModel(reference);

thread.listen(({ key, columns, functions, values, steps }) => {
  const calls = new Calls(columns, functions, Values.from(values));
  const remainingMs = (): number => deadline.remainingMs;
  thread.post(searchPart({ key, calls }, model, settings, remainingMs, { steps, remainingMs }));
});
