/** Better Auth's duplicate invitation, found and shrunk as a user does it. Each runtime takes up to half an hour. */
import assert from 'node:assert/strict';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requireLibraries } from '../../support/libraries.ts';

const TARGET = 'test/libraries/better-auth/invitations.ts';
const OTHER_BUGS = ['a member once', 'an organization has an owner'];
const GOAL = { searches: 10, small: 9, requests: 4 };

/** Prints one line, and returns whether the repro is small. */
async function search(runtime: string, number: number, out: string): Promise<boolean> {
  const known = OTHER_BUGS.flatMap((name) => ['--known-failure', `invariants: ${name}`]);
  // The simulator's minute for shrinking does not grow with the search, and 5 minutes are the default on processes.
  const flags = ['--runtime', runtime, '--seeds', `${number}001..${number}999`, '--budget', '5m', ...known];
  const { stdout, stderr } = await splitbrain(['explore', TARGET, ...flags, '--out', out, '--json']);
  const { found } = JSON.parse(stdout || assert.fail(stderr));
  const { summary = 'nothing found', seed, shrunk, certain } = found.at(0) ?? {};
  const isShrunk = summary.includes('one open invitation') && shrunk !== undefined;
  const words = isShrunk
    ? `seed ${seed}: ${shrunk.operations} requests and ${shrunk.faults} faults after ${shrunk.tried} tries and ` +
      `${Math.round(shrunk.tookMs / 1000)} s; ` +
      (certain ?? (shrunk.fails ? `fails in ${shrunk.fails.times} of ${shrunk.fails.of}` : 'no event'))
    : `not shrunk: ${summary}`;
  process.stdout.write(`      search ${number}, ${words}\n`);
  return isShrunk && shrunk.operations <= GOAL.requests;
}

describe("Better Auth's duplicate invitation", () => {
  for (const runtime of ['sim', 'process']) {
    describe(`on the runtime ${runtime}`, () => {
      const store = temporaryDirectory();
      const results = [];
      before(function () {
        requireLibraries(this);
      });
      after(store.remove);

      // One test for each search, because all ten would outlast the timeout of a test.
      for (let number = 1; number <= GOAL.searches; number++)
        it(`should end search ${number}`, async () =>
          results.push(await search(runtime, number, store.path)));

      it(`should shrink to at most ${GOAL.requests} requests in ${GOAL.small} of them`, () => {
        assert.ok(results.filter(Boolean).length >= GOAL.small, results.join());
      });
    });
  }
});
