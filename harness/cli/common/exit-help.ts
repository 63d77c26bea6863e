/** What the exit codes mean. The help of each command and the manual's page of commands are both made from this. */
import { EXIT } from '../../base/errors.ts';

export type ExitMeanings = Readonly<Partial<Record<keyof typeof EXIT, string>>>;

export const GENERAL_MEANINGS: Required<ExitMeanings> = {
  valid: 'pass',
  invalid: 'fail',
  unknown: 'unknown',
  usage: 'bad usage or configuration',
  harness: 'splitbrain itself failed',
};

const MOST_RUNS = 'splitbrain itself failed in most runs';

/** The commands whose help lists exit codes, by their names without `splitbrain`. The empty name is the program. */
export const EXIT_MEANINGS: ReadonlyMap<string, ExitMeanings> = new Map(
  Object.entries<ExitMeanings>({
    '': GENERAL_MEANINGS,
    races: GENERAL_MEANINGS,
    test: GENERAL_MEANINGS,
    'maelstrom test': GENERAL_MEANINGS,
    suite: GENERAL_MEANINGS,
    merge: GENERAL_MEANINGS,
    demo: {
      valid: 'the correct Raft passed and the broken one was caught',
      invalid: 'otherwise',
      unknown: 'interrupted',
      harness: GENERAL_MEANINGS.harness,
    },
    explore: { ...GENERAL_MEANINGS, harness: MOST_RUNS },
    check: {
      ...GENERAL_MEANINGS,
      valid: 'every history passed',
      invalid: 'a history failed',
      usage: 'bad usage or an unreadable file (the readable files are still checked)',
    },
    cap: {
      ...GENERAL_MEANINGS,
      valid: 'every tested claim held',
      invalid: 'a claim was violated',
      unknown: 'a claim is unknown or was not tested',
      harness: MOST_RUNS,
    },
    replay: {
      ...GENERAL_MEANINGS,
      valid: 'all runs passed, so the violation was not reproduced',
      invalid: 'a run failed',
    },
    shrink: {
      ...GENERAL_MEANINGS,
      valid: 'the run does not fail, so there is nothing to shrink',
      invalid: 'the run fails',
    },
    keep: { valid: 'done', unknown: '--renew was interrupted, or could not renew a file' },
    'job run': {
      valid: 'the job succeeded',
      invalid: 'it failed',
      unknown: 'interrupted or cancelled',
      usage: 'bad usage or input',
      harness: 'the cluster failed',
    },
    'job cancel': {
      valid: 'the job is cancelled',
      invalid: 'the job had already ended',
      usage: 'there is no such job',
    },
    doctor: {
      valid: 'nothing is missing',
      unknown: 'something is missing, such as Docker',
      usage: 'bad configuration, or Node is too old',
      harness: '--install could not install something',
    },
    clean: {
      valid: 'everything was removed',
      unknown: 'something is in use and was kept',
      harness: 'Docker stopped responding',
    },
  }),
);

export function listExitCodes(meanings: ExitMeanings): { code: number; meaning: string }[] {
  return Object.entries(EXIT).flatMap(([name, code]) => {
    const meaning = meanings[name as keyof typeof EXIT];
    return meaning === undefined ? [] : { code, meaning };
  });
}

const TITLE = 'Exit codes:';
const COLUMNS = 120;

/** The last paragraph of a command's help. A line breaks only between two codes. */
export function formatExitCodes(meanings: ExitMeanings): string {
  const codes = listExitCodes(meanings);
  const lines = [TITLE];
  for (const [index, { code, meaning }] of codes.entries()) {
    const item = ` ${code} ${meaning}${index === codes.length - 1 ? '.' : ','}`;
    if (lines[lines.length - 1].length + item.length > COLUMNS) lines.push(' '.repeat(TITLE.length));
    lines[lines.length - 1] += item;
  }
  return lines.join('\n');
}
