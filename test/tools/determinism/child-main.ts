/** Does the jobs in its argument, and prints a line of JSON for each. */
import '../../../harness/register.ts';
import { transcribe } from './transcript.ts';

const jobs = JSON.parse(process.argv[2]);
for (const [at, job] of jobs.entries()) {
  if (at > 0 && at % 20 === 0)
    process.stderr.write(`  process ${process.pid}: ${at} of ${jobs.length} runs\n`);
  const transcript = await transcribe(job).catch((cause) => {
    throw new Error(`${job.target}, seed ${job.seed}`, { cause });
  });
  process.stdout.write(`${JSON.stringify(transcript)}\n`);
}
