/**
 * `suite --kubernetes` on a real cluster, from a project that has installed the packed splitbrain. The tests use only
 * the cluster that is named for them:
 *
 *     SPLITBRAIN_KUBERNETES=kind-kind/default SPLITBRAIN_KUBERNETES_LOAD='kind load image-archive' \
 *       npm run tool -- schedulers
 *
 * The second variable is a command that gets the path of an image archive, and puts the image on the cluster's nodes.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  FRAME_MARK,
  decodeFrame,
  parseJournalLines,
} from '../../../harness/tasks/suite/kubernetes/frames.ts';
import { createKubectl } from '../../../harness/tasks/suite/submit.ts';
import type { Kubectl } from '../../../harness/platform/kubectl.ts';
import type { Gate } from '../../../harness/suite/gate.ts';
import { findJournals, readJournal } from '../../../harness/suite/journal.ts';
import { sleep } from '../../../harness/base/time.ts';
import { type CliResult, ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { FORGETFUL } from '../../support/e2e/forgetful.ts';
import { writeImage } from './image.ts';
import { skip } from '../../support/skip.ts';

const { SPLITBRAIN_KUBERNETES: PLACE, SPLITBRAIN_KUBERNETES_LOAD: LOAD } = process.env;

// Each pod has enough runs to be deleted between its first and its last.
const CONFIG = `import { defineSuite } from 'splitbrain/suite';
const raft = { target: 'raft', runtime: 'sim', timeLimit: '5s' } as const;
export default defineSuite({
  profiles: { broken: {}, real: {}, endless: {} },
  tests: [
    { ...raft, name: 'sound', runs: 96, profiles: ['broken'] },
    { ...raft, name: 'few', runs: 80, profiles: ['real'] },
    { ...raft, name: 'endless', runs: 100000, profiles: ['endless'] },
    { name: 'broken', target: './forgetful.mjs', runtime: 'sim', nemesis: 'kill', search: false, runs: 1, seed: 1,
      shrink: '3s', profiles: ['broken'] },
    { name: 'real', target: './forgetful.mjs', runtime: 'process', nemesis: 'none', timeLimit: '3s',
      profiles: ['real'] },
  ],
});
`;

const template = (cpu: string): string =>
  `spec: { containers: [{ name: shard, imagePullPolicy: Never, resources: { requests: { cpu: ${cpu} } } }] }`;

describe('a suite on Kubernetes', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const project = join(scratch.path, 'root/project');
  let kubectl: Kubectl;
  let image: string;
  let stores = 0;
  const all: Submitted[] = [];
  afterEach(async () => {
    for (const { child } of all) child.kill('SIGINT');
    await Promise.allSettled(all.splice(0).map(({ ended }) => ended));
  });

  async function run(cwd: string, program: string, ...args: string[]): Promise<string> {
    const env = { ...process.env, CC: 'false', CXX: 'false' };
    return (await promisify(execFile)(program, args, { cwd, env })).stdout.trim();
  }

  async function commit(): Promise<string> {
    await run(project, 'git', 'add', '--all');
    const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com'];
    await run(project, 'git', ...author, 'commit', '--allow-empty', '--message=Change');
    return run(project, 'git', 'rev-parse', 'HEAD');
  }

  before(async function () {
    if (!PLACE || !LOAD)
      skip(this, 'no cluster is named: set SPLITBRAIN_KUBERNETES and SPLITBRAIN_KUBERNETES_LOAD');
    kubectl = createKubectl(PLACE);
    await kubectl.requireContext();
    mkdirSync(project, { recursive: true });
    const files = {
      'package.json': '{ "type": "module" }',
      '.gitignore': 'node_modules',
      'splitbrain.config.ts': CONFIG,
      'forgetful.mjs': FORGETFUL,
      'small.yaml': template('100m'),
      'huge.yaml': template('100000'),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);
    await run(ROOT, 'npm', 'pack', '--pack-destination', scratch.path);
    const packed = readdirSync(scratch.path).find((name) => name.endsWith('.tgz'));
    await run(project, 'npm', 'install', '--prefer-offline', join(scratch.path, packed));
    await run(project, 'git', 'init');
    const head = await commit();
    image = `localhost/splitbrain-test:${head}`;
    const archive = writeImage(image, join(scratch.path, 'root'), head, scratch.path);
    await run(ROOT, 'sh', '-c', `${LOAD} "$1"`, 'load', archive);
  });

  interface Submitted {
    readonly store: string;
    readonly child: ChildProcess;
    /** Resolves to the job's name. */
    readonly job: Promise<string>;
    /** Also asserts that job and pods are gone. */
    readonly ended: Promise<CliResult>;
  }

  function submit(...args: string[]): Submitted {
    const store = join(scratch.path, `store-${++stores}`);
    const job = Promise.withResolvers<string>();
    let child: ChildProcess;
    const usual = ['--kubernetes', PLACE, '--image', image, '--pod-template', 'small.yaml', '--out', store];
    const ended = splitbrain(['suite', ...usual, ...args], {
      cwd: project,
      root: join(project, 'node_modules/splitbrain'),
      started(started) {
        child = started;
        child.stderr.on('data', (text) => {
          const name = /submitted the job (\S+)/.exec(String(text))?.[1];
          if (name !== undefined) job.resolve(name);
        });
      },
    }).then(async (result) => {
      job.reject(new Error(`no job was submitted: ${result.stderr}`));
      const left = await kubectl.call(['get', 'jobs,pods', `--selector=splitbrain/job=${await job.promise}`]);
      assert.deepEqual([left.ok, left.stdout], [true, '']);
      return result;
    });
    all.push({ store, child, job: job.promise, ended });
    return all.at(-1);
  }

  /** Waits until the pod of this shard has sent a run, and returns its name. */
  async function podAtWork(job: string, shard: number): Promise<string> {
    const selector = `--selector=splitbrain/job=${job},batch.kubernetes.io/job-completion-index=${shard - 1}`;
    let pod = '';
    for (const limit = performance.now() + 400_000; performance.now() < limit; await sleep(500)) {
      pod ||= (await kubectl.call(['get', 'pods', selector, '--output=name'])).stdout.trim();
      const log = pod === '' ? [] : (await kubectl.call(['logs', pod])).stdout.split('\n');
      const frames = log
        .filter((line) => line.startsWith(FRAME_MARK))
        .flatMap((line) => decodeFrame(line) ?? []);
      if (frames.some(({ body }) => parseJournalLines(body).some(({ line }) => line === 'run'))) return pod;
    }
    assert.fail(`the pod of shard ${shard} has sent no run`);
  }

  const gateIn = (store: string): Gate => JSON.parse(readFileSync(join(store, 'gate.json'), 'utf8'));

  /** Asserts that the shard has two journals: one that was cut off after some runs, and a whole one. */
  function assertReplaced(store: string, shard: number): void {
    const attempts = findJournals(store)
      .map(readJournal)
      .filter(({ header }) => header.shard.index === shard)
      .sort((left, right) => left.header.started.localeCompare(right.header.started));
    const seen = attempts.map(({ lines, end }) => ({
      hasRuns: lines.length > 0,
      isWhole: end !== undefined,
    }));
    assert.deepEqual(seen, [
      { hasRuns: true, isWhole: false },
      { hasRuns: true, isWhole: true },
    ]);
    assert.match(gateIn(store).notes.join('\n'), new RegExp(`of shard ${shard} was deleted or killed after`));
  }

  it('should give one red verdict for eight shards, one deleted pod and one broken target', async () => {
    const { store, job, ended } = submit('--shards', '8', '--profile', 'broken');
    await kubectl.call(['delete', await podAtWork(await job, 5), '--wait=false']);
    const { code, stdout, stderr } = await ended;
    assert.equal(code, 1, stdout + stderr);
    const { entries, findings, problems } = gateIn(store);
    assert.deepEqual(
      entries.map(({ name, state }) => `${name} ${state}`),
      ['broken failed', 'sound passed'],
      stdout,
    );
    assert.deepEqual([problems, findings.length], [[], 1]);
    assert.match(readFileSync(findings[0].report, 'utf8'), /^<!doctype html>/i);
    assertReplaced(store, 5);
    assert.equal(findJournals(store).length, 9, 'the shard that failed was not repeated');
    const repro = join(store, findings[0].directory, 'repro.json');
    const root = join(project, 'node_modules/splitbrain');
    assert.equal((await splitbrain(['replay', repro, '--out', store], { cwd: project, root })).code, 1);
  });

  it('should be green without the broken target, also with real processes and a pod that is killed', async () => {
    const { store, job, ended } = submit('--shards', '2', '--profile', 'real');
    const pod = await podAtWork(await job, 2);
    await kubectl.call(['exec', pod, '--', 'node', '--eval', 'process.kill(-1, "SIGKILL")']);
    const { code, stdout, stderr } = await ended;
    assert.equal(code, 0, stdout + stderr);
    assertReplaced(store, 2);
    assert.ok(
      readdirSync(join(store, 'forgetful')).some((run) =>
        existsSync(join(store, 'forgetful', run, 'report.html')),
      ),
    );
  });

  it('should delete the job at Ctrl-C, and merge the finished runs', async () => {
    const { store, job, child, ended } = submit('--shards', '1', '--profile', 'endless');
    await podAtWork(await job, 1);
    child.kill('SIGINT');
    const { code, stdout, stderr } = await ended;
    assert.equal(code, 2, stdout + stderr);
    assert.match(gateIn(store).problems.join('\n'), /did not finish|is incomplete/);
    assert.ok(findJournals(store).map(readJournal)[0].lines.length > 0);
  });

  it('should say why pods do not start', async () => {
    const soon = ['--shards', '1', '--profile', 'real', '--start-timeout', '6s'];
    const [absent, huge] = await Promise.all([
      submit(...soon, '--image', 'localhost/splitbrain-absent:1').ended,
      submit(...soon, '--pod-template', 'huge.yaml').ended,
    ]);
    assert.match(absent.stderr, /the pods cannot start\. ErrImageNeverPull.*\nCheck --image/);
    assert.match(huge.stderr, /no pod has run for 6\.0 s\. Unschedulable: .*Insufficient cpu/);
    assert.deepEqual([absent.code, huge.code], [254, 255]);
  });

  it('should notice an image of another commit, and not wait for its runs', async () => {
    await commit();
    try {
      const { store, ended } = submit('--shards', '1', '--profile', 'endless');
      assert.equal((await ended).code, 2);
      assert.match(gateIn(store).problems.join('\n'), /Wrong image: .* has commit \w+, and this is commit/);
    } finally {
      await run(project, 'git', 'reset', 'HEAD~');
    }
  });
});
