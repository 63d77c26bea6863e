/** `replay --debug` with a real guest. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../harness/base/errors.ts';
import { quoted } from '../../../harness/base/shell.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { buildRegister, requireVm } from '../../support/vm.ts';

const SECRET = 'k7Qw2mZp9xLt4vRb';
const LIMITS = ['--runtime', 'vm', '--no-shrink', '--seed', '1', '--time-limit', '2s'];

describe('replay --debug in a guest @full', () => {
  let project;
  const cli = (args: string[], input = '') =>
    splitbrain(args, { cwd: project.path, input, env: { API_TOKEN: SECRET } });
  const record = async (...args: string[]): Promise<string> => {
    const { code, stderr } = await cli(['test', ...args, ...LIMITS]);
    assert.ok(code <= EXIT.unknown, stderr);
    return realpathSync(join(project.path, 'store/latest'));
  };

  before(async function () {
    await requireVm(this);
    project = temporaryDirectory();
    buildRegister(project.path, { syncs: false });
  });
  after(() => project?.remove());

  describe('of two registers that do not replicate', () => {
    let run: string;
    let history;
    const look = (flags: string[], ...lines: string[]) => cli(['replay', run, ...flags], lines.join('\n'));
    const findEntry = (f: string) => history.find((entry) => entry.f === f);

    before(async () => {
      const links = [{ from: 'n1', to: 'n2' }];
      const faults = [
        { family: 'partition', kind: 'one-way', parameters: links, start: 300, end: 1900 },
        { family: 'pause', kind: 'one', parameters: ['n2'], start: 700, end: 1200 },
        { family: 'power', kind: 'one', parameters: ['n1'], start: 800, end: 1300 },
        { family: 'kill', kind: 'one', parameters: ['n2'], start: 1500, end: 1800 },
      ];
      writeFileSync(join(project.path, 'faults.json'), JSON.stringify(faults));
      run = await record('./register.ts', '--nodes', '2', '--rate', '40', '--schedule', 'faults.json');
      const lines = readFileSync(join(run, 'history.jsonl'), 'utf8').trimEnd().split('\n');
      history = lines.map((line) => JSON.parse(line));
    });

    it('should stop at the violation, in the node that has responded, after the stored history', async () => {
      const { checks } = JSON.parse(readFileSync(join(run, 'results.json'), 'utf8'));
      const { culprit } = checks.find(({ checker }) => checker === 'linearizable').problems[0];
      const { process: client } = history[culprit];
      const end = history.slice(culprit).find(({ process, type }) => process === client && type !== 'invoke');
      const { code, stdout, stderr } = await look(['--debug'], 'hostname', 'pwd');
      assert.equal(stdout, `${end.node}\n/data\n`);
      assert.match(stderr, new RegExp(`after entry ${end.index}: the end of read`));
      assert.match(
        stderr,
        new RegExp(`the same as in the stored run, byte for byte: ${end.index + 1} entries`),
      );
      assert.equal(code, EXIT.invalid);
      assert.equal(realpathSync(join(project.path, 'store/latest')), run);
    });

    it('should find the violation of a repro, which has no history', async () => {
      await cli(['shrink', run, '--budget', '1s']);
      const { code, stderr } = await cli(['replay', join(run, 'repro.json'), '--debug']);
      assert.match(stderr, /the violation: .*\n.*the same as in a first replay/);
      assert.equal(code, EXIT.invalid);
    });

    it('should show only the processes and the address of the node, which stands still', async () => {
      const count = 'grep ^Udp: /proc/net/snmp | md5sum';
      const { stdout, stderr } = await look(
        ['--break-at', '200ms', '--node', 'n2'],
        ...['ps -o args', 'ip -4 -o address show eth0 | cut -d " " -f 7', 'on n1 ps -o args'],
        ...[`before=$(${count})`, 'sleep 0.5', `[ "$before" = "$(${count})" ] && echo still`],
        ...['stacks', 'on n1', 'packets n3', `printf ${SECRET.slice(0, 8)}; echo ${SECRET.slice(8)}`],
      );
      assert.deepEqual(stdout.split('\n'), [
        ...['COMMAND', '/app/register 7001 /data 10.0.0.1', '10.0.0.2/24'],
        ...['COMMAND', '/app/register 7001 /data 10.0.0.2', 'still', 'hidden(API_TOKEN)', ''],
      ]);
      assert.match(stderr, /stacks: n2 runs neither Go nor Java/);
      assert.match(stderr, /on: without a terminal, give a command/);
      assert.match(stderr, /packets: usage: .* one of n1 n2 clients/);
    });

    it('should enter a node that is paused, and one whose disk holds back all writes', async () => {
      const at = `n1@${(findEntry('start-power').time / 1e6 + 50).toFixed(0)}ms`;
      const { stdout, stderr } = await look(
        ['--break-at', at],
        'echo a > new; sync new; cat new',
        'on n2 pidof register',
      );
      assert.match(stdout, /^a\n\d+\n$/);
      assert.match(
        stderr,
        /partition since .*n1↛n2.*\n.*pause since .*n2 paused.*\n.*power .*being injected/,
      );
      assert.match(stderr, /n1 +10.0.0.1 +running, and losing power.*\n +n2 +10.0.0.2 +paused\n/);
    });

    it('should stop before a kill at its first entry, and after it at its second', async () => {
      const [request, outcome] = history.filter(({ f }) => f === 'start-kill');
      const before = await look(['--break-at', `n2@${request.index}`], 'sleep 0.1; ps -o stat,comm');
      assert.match(before.stdout, /^S +register$/m);
      const after = await look(
        ['--break-at', `n2@${outcome.index}`],
        'ps -o comm; ls | grep -c . >&2; stacks',
      );
      assert.equal(after.stdout, 'COMMAND\n');
      assert.match(after.stderr, /n2 +10.0.0.2 +down\n[^]*\n[1-9]\nstacks: n2 is down/);
    });

    it('should list the packets that led up to the stop, with those that a cut has dropped', async function () {
      requirePrograms(this, 'tcpdump');
      const { stdout } = await look(['--break-at', '650ms', '--pcap', 'a.pcapng'], 'packets -n 1000 n2 n1');
      const cutSeconds = findEntry('start-partition').time / 1e9;
      const rows = [...stdout.matchAll(/^ +(\S+)s +(n\d):9000 > n\d:9000 +UDP +1 B +(not delivered)?/gm)];
      assert.ok(rows.some(([, time]) => Number(time) < 0) && rows.some(([, , , fate]) => fate), stdout);
      for (const [line, time, from, fate] of rows)
        assert.equal(fate !== undefined, from === 'n1' && Number(time) > cutSeconds, line);
      const capture = readFileSync(join(project.path, 'a.pcapng'));
      const dump = execFileSync('tcpdump', ['-nr', '-', 'udp'], { input: capture, stdio: 'pipe' }).toString();
      assert.equal(
        dump.match(/IP 10\.0\.0\.\d\.9000 > 10\.0\.0\.\d\.9000: UDP, length 1\n/g).length,
        rows.length,
      );
    });

    it('should give a terminal its Ctrl-C and Ctrl-D, and restore it', async function () {
      requirePrograms(this, 'script');
      const words = [
        process.execPath,
        join(ROOT, 'harness/cli/splitbrain.js'),
        'replay',
        run,
        '--break-at',
        'n1@0',
      ];
      const command = `${words.map(quoted).join(' ')}; echo "code $?"; stty -a`;
      const child = spawn('script', ['-qc', command, '/dev/null'], { cwd: project.path });
      let screen = '';
      child.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
      const type = async (keys: string, expected: RegExp): Promise<void> => {
        const from = screen.length;
        child.stdin.write(keys);
        await until(() => expected.test(screen.slice(from)));
      };
      try {
        await type('', /n1:\/data# /);
        await type('on n2\r', /n2:\/data# /);
        await type('sh -c "echo \\$((6 * 7)); exec sleep 1000"\r', /42/);
        await type('\x03', /n2:\/data# /);
        await type('\x04', /n1:\/data# /);
        await Promise.all([once(child, 'close'), type('exit\r', /code 1\b[^]* icanon/)]);
      } finally {
        child.kill();
      }
    });

    it('should end a shell that never would, when its reader has left', async () => {
      const { code } = await splitbrain(['replay', run, '--break-at', '0'], {
        cwd: project.path,
        input: 'yes',
        started: ({ stdout }) => stdout.once('data', () => stdout.destroy()),
      });
      assert.equal(code, EXIT.invalid);
    });

    it('should say where the history differs from the stored one, and give no verdict', async () => {
      const edited = join(run, '../edited');
      cpSync(run, edited, { recursive: true });
      const entries = history.with(3, { ...history[3], time: history[3].time + 1 });
      writeFileSync(
        join(edited, 'history.jsonl'),
        entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''),
      );
      const { code, stderr } = await cli(['replay', edited, '--break-at', '3']);
      assert.match(stderr, /NOT the same as in the stored run, from entry 3 on/);
      assert.equal(code, EXIT.unknown);
    });

    it('should refuse a point, a node or a file that it cannot use', async () => {
      for (const [flags, words] of [
        [['--break-at', '99999'], /its history ends before index \d+/],
        [['--break-at', '1h'], /its history ends at/],
        [['--break-at', 'n1@-1s'], /cannot stop before the test begins/],
        [['--node', 'n3'], /--node: the run has no node "n3", only n1 and n2/],
        [['--pcap', 'missing/a.pcapng'], /--pcap: ENOENT/],
        [['--debug-port', '0'], /--debug-port: does not work with --runtime vm/],
      ] as const) {
        const { code, stderr } = await look([...flags]);
        assert.match(stderr, words);
        assert.equal(code, EXIT.usage);
      }
    });

    it('should say that it shows another run after a change of the program', async () => {
      execFileSync('gcc', ['-DSYNC', '-o', 'register', 'register.c'], { cwd: project.path });
      try {
        const { code, stderr } = await look(['--break-at', '500ms']);
        assert.match(stderr, /no longer exact: the image has changed[^]*NOT the same as in the stored run/);
        assert.equal(code, EXIT.unknown);
      } finally {
        buildRegister(project.path, { syncs: false });
      }
    });
  });

  // The function has timed out by the time of the dump, so this also shows that the node does not run ahead.
  for (const { language, build, expected } of [
    {
      language: 'go',
      build: ['go', 'build', 'server.go'],
      expected: /^main\.waitAtTheStop\([^]*has exited/m,
    },
    {
      language: 'java',
      build: ['javac', '-d', 'classes', 'Server.java'],
      expected: /at Server\.waitAtTheStop/,
    },
  ])
    it(`should print the stacks that a node in ${language} had at the stop, again and again`, async function () {
      const [compiler, ...args] = build;
      requirePrograms(this, compiler);
      cpSync(join(ROOT, 'test/fixtures/vm-stacks'), project.path, { recursive: true });
      execFileSync(compiler, args, { cwd: project.path, env: { ...process.env, CGO_ENABLED: '0' } });
      const run = await record('./server.ts', '--param', `language=${language}`, '--nemesis', 'none');
      const script = 'sleep 11; stacks > /tmp/first; stacks n1 | cmp - /tmp/first && cat /tmp/first';
      const { stdout, stderr } = await cli(['replay', run, '--break-at', '0'], script);
      assert.match(stdout, expected, stdout + stderr);
    });
});
