/** `splitbrain job cancel`: cancels a job of a running cluster. The exit code says whether that came in time. */
import { EXIT } from '../../../harness/base/errors.ts';
import { printable } from '../../../harness/base/words.ts';
import { Master } from './master.ts';

export async function cancelJob(id: string, address: string): Promise<number> {
  const state = await (await Master.at(address)).cancel(id);
  if (state === 'cancelled') process.stdout.write(`${id} is cancelled, and has no output\n`);
  else
    process.stderr.write(`splitbrain: ${printable(id)} is not cancelled, because it has ${state} already\n`);
  return state === 'cancelled' ? EXIT.valid : EXIT.invalid;
}
