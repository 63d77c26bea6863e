/**
 * Histories in the forms that people save them in. With a user's arguments, `splitbrain check` must end with the
 * recorded exit code.
 */
import { dirname, join } from 'node:path';
import { describeCorpus, requireExitCodes, rowsWithMore } from './corpus.ts';

/**
 * The table passes these histories, but nothing in them could show a violation, so they are unknown. The counter is
 * never read. The registers are read once, as nil, which Knossos's rule leaves out.
 */
const UNREAD = ['counter.edn.gz', 'nil-read-a.json', 'nil-read-b.json'];
/** These are unknown too: their only write timed out, so no acknowledged write was tested. */
const UNACKNOWLEDGED = [
  'index-first.json',
  'index-last.json',
  'object-tag.edn',
  'err-2.log',
  'err-4.log',
  'err-6.log',
];

describe('splitbrain check', () => {
  describeCorpus('histories as they are saved', {
    'should be checked with the recorded exit codes': async () => {
      await requireExitCodes(
        rowsWithMore('formats').map(({ file, path, arguments: args, exit }) => ({
          path,
          args: args.replace(/\S+\.ts\b/, (model) => `'${join(dirname(path), model)}'`),
          exit: [...UNREAD, ...UNACKNOWLEDGED].includes(file) ? '2' : exit,
        })),
      );
    },
  });
});
