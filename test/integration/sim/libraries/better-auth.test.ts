/** A whole application that others wrote: its own migration, logins by cookie, and ids that operations pass on. */
import assert from 'node:assert/strict';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { locateTarget, transcribe } from '../../../tools/determinism/transcript.ts';

describe('Better Auth in the simulator', () => {
  it('should serve one client who invites a user, joins as that user, and is expelled', async function () {
    requireLibraries(this);
    requirePrograms(this, 'gcc', 'pg_createcluster');
    const options = { nemesis: 'none', concurrency: '1', timeLimit: '2s' };
    const { valid, objections, lines } = await transcribe({
      target: locateTarget('better-auth'),
      seed: 1,
      options,
    });
    assert.equal(valid, true, objections.join('\n'));
    assert.match(lines.history.join('\n'), /"type":"ok","f":"join".*"status":"accepted"/);
  });
});
