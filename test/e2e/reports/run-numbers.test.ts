/** Runs of many kinds show the same verdict, seed, name and numbers in every output, and those of their histories. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { useBrowser } from '../../support/browser.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { assertFacts, countStoredRun, listReadings, readOutputs } from '../../support/e2e/run-numbers.ts';

const SHORT = '--runtime sim --time-limit 3s --operation-timeout 1s --recovery-limit 5s';
const DAMAGED = '--schedule kill.json --param nodes=one,operation=write,failure=errors';
/** The command of each kind of run, and the verdict that at least one of its runs must have. */
const KINDS = {
  'a correct program': ['raft --nodes 3 --nemesis kill,partition --interval 1s', 'PASS'],
  'a program without faults': ['raft --nodes 3 --nemesis none --progress-limit 0', 'PASS'],
  'a program with a bug': [
    'raft --nodes 3 --variant local-reads --nemesis partition:leader --interval 1s',
    'FAIL',
  ],
  'a program that does not recover': [`./program.ts ${DAMAGED}`, 'FAIL'],
  'a program that no fault reaches': [
    'raft --nodes 3 --nemesis kill,pause,partition --interval 1h',
    'UNKNOWN',
  ],
  'a correct server': ['./server.ts --schedule kill.json', 'PASS'],
  'a server that does not recover': [`./server.ts ${DAMAGED}`, 'FAIL'],
};
const RUNS_OF_EACH_KIND = 3;

const options = fc.record({
  seed: fc.integer({ min: 2, max: 9999 }),
  rate: fc.constantFrom(20, 60, 400),
  isVerbose: fc.boolean(),
  isShrunk: fc.boolean(),
  losesMessages: fc.boolean(),
});

describe('the numbers of a run', () => {
  shareCommandProcess();
  const browser = useBrowser();
  const store = temporaryDirectory();
  after(store.remove);

  async function run(command: string, { seed, rate, isVerbose, isShrunk, losesMessages }) {
    const loss = losesMessages && command.startsWith('raft') ? '--sim loss=0.01' : '';
    const flags = [isVerbose ? '--verbose' : '', isShrunk ? '--shrink 10m' : '--no-shrink', loss];
    const line = `test ${command} ${SHORT} --seed ${seed} --rate ${rate} ${flags.join(' ')}`;
    const { code, stdout, stderr } = await runCommand([...line.trim().split(/ +/), '--out', store.path], {
      cwd: join(ROOT, 'test/fixtures/cases/audit'),
      env: { SPLITBRAIN_VERBOSE: undefined, SPLITBRAIN_NO_SHRINK: undefined },
    });
    assert.ok(code <= 2, `${line}\n${stdout}${stderr}`);
    const directory = join(store.path, 'latest');
    const settings = line.includes('loss=') ? 'lost messages' : undefined;
    return {
      facts: countStoredRun(directory, { code, seed, settings }),
      outputs: await readOutputs(browser(), directory, stdout),
    };
  }

  for (const [place, [kind, [command, verdict]]] of Object.entries(KINDS).entries())
    it(`should agree with the history for ${kind}`, async () => {
      const verdicts = new Set();
      const agrees = fc.asyncProperty(options, async (chosen) => {
        const { facts, outputs } = await run(command, chosen);
        verdicts.add(facts.verdict);
        assertFacts(outputs, facts);
      });
      await fc.assert(agrees, {
        seed: place,
        numRuns: RUNS_OF_EACH_KIND,
        endOnFailure: true,
        unbiased: true,
      });
      assert.ok(verdicts.has(verdict), [...verdicts].join());
    });

  it('should show the outage of a shrunk run, and notice any one wrong fact in any output', async () => {
    const chosen = { seed: 7, rate: 60, isVerbose: false, isShrunk: true, losesMessages: false };
    const { facts, outputs } = await run(`./program.ts ${DAMAGED}`, chosen);
    assertFacts(outputs, facts);
    assert.match(outputs.shrunkPage, /^n2\t.*\tNo: write failed from [\d.]+ s on$/m);
    const readings = listReadings(outputs);
    assert.equal(new Set(readings.map(({ output }) => output)).size, 5);
    for (const { output, fact, text, at } of readings) {
      const wrong = /^[\d,]+$/.test(text)
        ? text.replace(/\d$/, (digit) => `${(Number(digit) + 1) % 10}`)
        : 'PASS';
      const changed = outputs[output].slice(0, at) + wrong + outputs[output].slice(at + text.length);
      assert.throws(
        () => assertFacts({ ...outputs, [output]: changed }, facts),
        assert.AssertionError,
        `${output}: ${fact}`,
      );
    }
  });
});
