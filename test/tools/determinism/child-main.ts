/** Does the jobs in its argument, and prints a line of JSON for each. */
import '../../../harness/register.ts';
import { transcribe } from './transcript.ts';

for (const job of JSON.parse(process.argv[2])) {
  const transcript = await transcribe(job).catch((cause) => {
    throw new Error(`${job.target}, seed ${job.seed}`, { cause });
  });
  process.stdout.write(`${JSON.stringify(transcript)}\n`);
}
