/** Each of Maelstrom's flags has its meaning and its default, or is refused by name. */
import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Command } from 'commander';
import { parseRuns } from '../../../../../harness/cli/common/runs.ts';
import {
  type Flags,
  WORKLOADS,
  addFlags,
  formatRepeatCommand,
  fixDashes,
} from '../../../../../harness/cli/maelstrom/flags.ts';
import { translate } from '../../../../../harness/cli/maelstrom/translate.ts';
import { loadTarget } from '../../../../../harness/run/target/load-target.ts';
import { TOPOLOGIES } from '../../../../../targets/maelstrom/topology.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe("Maelstrom's flags", () => {
  let directory: ReturnType<typeof temporaryDirectory>;
  let files = 0;
  before(() => (directory = temporaryDirectory()));
  after(() => directory.remove());

  function parse(line: string, ...more: string[]) {
    const command = addFlags(new Command().argument('[arguments...]'), TOPOLOGIES);
    command.exitOverride().configureOutput({ writeErr() {} });
    command.parse(['--bin', process.execPath, ...line.split(' ').filter(Boolean), ...more], { from: 'user' });
    const notes: string[] = [];
    const args = fixDashes(command, command.args, (note) => notes.push(note));
    return {
      ...translate(command.opts<Flags>(), args),
      notes,
      repeat: formatRepeatCommand(command, args, '7'),
    };
  }

  function fileOf(text: string, name = `${files++}.mjs`): string {
    writeFileSync(join(directory.path, name), text);
    return join(directory.path, name);
  }

  const targetOf = (line: string, ...more: string[]) =>
    loadTarget(pathToFileURL(fileOf(parse(line, ...more).module)).href);

  it("should have Maelstrom's defaults", async () => {
    const { options } = parse('');
    const { concurrency, timeLimit, nemesis, operationTimeout, rate } = options;
    assert.deepEqual(
      [concurrency, timeLimit, nemesis, operationTimeout, rate],
      ['1n', '60', 'none', '1000ms', 5],
    );
    assert.equal(parse('-w echo').options.operationTimeout, '5000ms');
    const { workloads, system } = await targetOf('');
    assert.deepEqual([workloads[0].name, system.nodes.join()], ['lin-kv', 'n1,n2,n3,n4,n5']);
  });

  it('should make a target for each workload', async () => {
    for (const name of Object.keys(WORKLOADS))
      assert.equal((await targetOf(`-w ${name}`)).workloads[0].name, name);
  });

  it('should give the network and the program their settings, and keep text as text', async () => {
    const odd = '`${x}"\'\n';
    const line = '--node-count 2 --latency 100 --latency-dist uniform --log-stderr --log-net-recv --';
    const { nodes, system } = await targetOf(line, '-v', odd, 'package.json');
    assert.equal(nodes, 2);
    assert.deepEqual(system, {
      kind: 'maelstrom',
      command: process.execPath,
      args: ['-v', odd, join(process.cwd(), 'package.json')],
      latencyMs: 100,
      latencyDistribution: 'uniform',
      print: ['stderr', 'receive'],
    });
  });

  it('should name the target after the program, with a name that the store can take', () => {
    const nameOf = (file: string): string => {
      symlinkSync(process.execPath, join(directory.path, file));
      return parse('--bin', join(directory.path, file)).name;
    };
    assert.deepEqual(['my.node', '.a b', 'latest'].map(nameOf), ['my.node', '_a_b', '_latest']);
  });

  it('should give workloads their options, and claim each check', async () => {
    const line =
      '-w txn-rw-register --key-count 3 --max-txn-length 2 --availability 0.9 --consistency-models';
    assert.match(
      parse(line, 'PL-2').module,
      /"maxTxnLength":2,"keyCount":3,"maxWritesPerKey":16,"availability":0.9/,
    );
    const { claims } = await targetOf(line, 'read-committed, PL-SI');
    assert.equal(
      claims.map(({ checker }) => checker).join(),
      'answers,read-committed,snapshot-isolation,availability',
    );
    assert.match(parse('-w broadcast --topology tree4').module, /"topology":"tree4"/);
  });

  it('should join the names of nodes as Maelstrom does', async () => {
    const { system } = await targetOf('--nodes a,b -n c --node d --nodes-file', fileOf('e\nf\n'));
    assert.equal(system.nodes.join(''), 'efabcd');
    assert.equal((await targetOf('--nodes a,b --node-count 1 -n c')).system.nodes.join(), 'n0,c');
  });

  it('should choose only partitions that cut something, and fit one into a short test', () => {
    const faults = (line: string): string => {
      const { nemesis, interval } = parse(line).options;
      return `${nemesis} ${interval}`;
    };
    assert.equal(faults('--nemesis partition'), 'partition:one+halves+minority-third+ring 20000ms');
    assert.equal(
      faults('--nemesis partition,kill --node-count 2 --nemesis-interval 0.5'),
      'partition:one+halves,kill 1000ms',
    );
    assert.equal(faults('--nemesis partition --node-count 1 --time-limit 3'), 'none 3000ms');
  });

  it('should know the flags that have no effect', () => {
    const unusedFlagNotes = (line: string): string => Object.keys(parse(line).unusedFlagNotes).join();
    assert.equal(unusedFlagNotes('-w txn-list-append --latency 1 --nemesis partition'), 'topology');
    assert.equal(
      unusedFlagNotes('-w kafka --node-count 1 --nemesis partition'),
      'topology,consistencyModels,maxTxnLength,nodes,latencyDist,nemesisInterval,nemesis',
    );
  });

  it('should read a flag with a typographic dash, and repeat the run with a plain one', () => {
    const { options, notes, repeat } = parse(
      '--node-count 2 --test-count 3 --json first –-nemesis partition',
      'a b',
    );
    assert.deepEqual([options.nemesis, notes.length], ['partition:one+halves', 1]);
    assert.match(
      repeat,
      /^npx splitbrain maelstrom test --bin (\S+|'[^']+') --node-count 2 --nemesis partition --seed 7 -- first 'a b'$/,
    );
  });

  it('should pass on the number of runs in both spellings, and repeat only one run', () => {
    for (const flag of ['--runs', '--test-count']) {
      const { options, repeat } = parse(`${flag} 3`);
      assert.equal(parseRuns(options), 3);
      assert.match(repeat, /--bin \S+ --seed 7$/);
    }
  });

  it('should refuse a wrong or impossible flag by its name', () => {
    const REFUSALS: [string, RegExp][] = [
      ['--rate 0', /--rate: .* without operations shows nothing/],
      ['--rate fast', /--rate: expected a number/],
      ['--availability 1.5', /--availability: expected total/],
      ['--consistency-models strong', /--consistency-models: "strong" is not an isolation level/],
      ['--key-count 0', /--key-count: expected an integer/],
      ['--nodes 3', /use --node-count 3/],
      ['--nodes a,a', /"a" is listed twice/],
      ['--nodes ../a', /is not a valid node name/],
      ['--nodes c1', /a client or a service/],
      ['--nodes-file missing', /--nodes-file: cannot read missing/],
      ['--username root', /--username: .* SSH settings are not supported/],
      ['--leave-db-running', /--leave-db-running: nodes cannot keep running/],
      ['--bin missing-program', /--bin: .*missing-program does not exist/],
    ];
    for (const [line, words] of REFUSALS) assert.throws(() => parse(line), words);
    assert.throws(() => parse('--bin', fileOf('', 'plain')), /--bin: .*plain is not executable/);
    assert.equal(parse('--rate 0.5 --availability total --no-ssh').options.rate, 0.5);
  });
});
