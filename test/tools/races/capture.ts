/**
 * Stores the experiments of a search for races, so that they can be judged without a database. The file has the
 * application's data as it is, with any secrets.
 *
 *     CAPTURE=shop.jsonl node --import ./test/tools/races/capture.ts harness/cli/splitbrain.js races ./shop.ts
 */
import { subscribe } from 'node:diagnostics_channel';
import { isMainThread } from 'node:worker_threads';
import type { Experiment } from '../../../harness/races/observation/observation.ts';
import type { ProfileData } from '../../../harness/races/profile/data.ts';
import { writeCapture } from './capture-file.ts';

const file = process.env['CAPTURE'];
if (file === undefined) throw new Error('set CAPTURE to the file that is to be written');
const experiments = new Set<Experiment>();

if (isMainThread)
  subscribe('splitbrain:races:experiment', (message) => {
    const { experiment, profile } = message as { experiment: Experiment; profile: ProfileData };
    if (experiments.size === 0)
      process.on('exit', () => writeCapture(file, { profile, experiments: [...experiments] }));
    experiments.add(experiment);
  });
