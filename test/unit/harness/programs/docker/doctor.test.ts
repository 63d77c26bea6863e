/** The findings of `splitbrain doctor` and their output. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { moduleBeside } from '../../../../../harness/base/module-url.ts';
import { diagnose, diagnoseDisk, diagnoseMemory } from '../../../../../harness/tasks/doctor.ts';
import { chooseExitCode, render } from '../../../../../harness/cli/doctor.ts';

const OK = { name: 'Docker engine', status: 'ok', detail: '20.10' } as const;
const LIMITED = {
  name: 'Link delay',
  status: 'limited',
  detail: 'no netem',
  cost: 'a cost',
  remedy: 'a remedy',
} as const;
const MISSING = { name: 'Docker engine', status: 'missing', detail: 'silence' } as const;

describe('doctor', () => {
  it('should warn of little memory', () => {
    assert.equal(diagnoseMemory(2 ** 29).status, 'limited');
    assert.equal(diagnoseMemory(2 ** 31).status, 'ok');
  });

  it('should find a disk too small or absent', async () => {
    assert.equal((await diagnoseDisk([tmpdir()], 0)).status, 'ok');
    assert.equal((await diagnoseDisk([tmpdir()], 2 ** 40)).status, 'missing');
    const absent = await diagnoseDisk([tmpdir(), '/nowhere'], 0);
    assert.match(`${absent.status} ${absent.detail}`, /^missing ENOENT.*nowhere/);
  });

  it('should exit with 0 if nothing is missing, and 2 if containers are', () => {
    assert.equal(chooseExitCode([OK, LIMITED]), 0);
    assert.equal(chooseExitCode([OK, LIMITED, MISSING]), 2);
  });

  it('should show the cost of a finding and its remedy', () => {
    assert.deepEqual(render([OK, LIMITED]).split('\n'), [
      'ok       Docker engine  20.10',
      'limited  Link delay     no netem',
      '                        impact: a cost',
      '                        fix:    a remedy',
    ]);
  });

  it('should not promise simulations on a Node that the simulator does not know', () => {
    const script = `
      fs.promises.readFile = () => new Promise(() => {});
      const { diagnose } = await import('${moduleBeside(import.meta.url, '../../../../../harness/tasks/doctor')}');
      console.log(JSON.stringify((await diagnose()).slice(-3)));`;
    const env = { ...process.env, DOCKER_HOST: 'unix:///nowhere/docker.sock' };
    const output = execFileSync(process.execPath, ['--no-warnings', '--input-type=module', '-e', script], {
      env,
    });
    const text = render(JSON.parse(String(output)));
    assert.match(
      text,
      /^limited +Simulator +the simulator's self-test of whole files and trees fails on Node/,
    );
    assert.match(text, /^limited +Databases +the simulator fails its self-test/m);
    assert.match(text, /^limited +VM +the simulator fails its self-test/m);
  });

  it('should show what is missing, its cost and its remedy if no engine answers', async () => {
    const before = process.env['DOCKER_HOST'];
    process.env['DOCKER_HOST'] = 'unix:///nowhere/docker.sock';
    try {
      const findings = await diagnose();
      const engine = findings.find(({ name }) => name === 'Docker engine');
      assert.equal(engine?.status, 'missing');
      assert.match(engine.detail, /ENOENT/);
      assert.match(engine.cost ?? '', /--runtime process/);
      assert.match(engine.remedy ?? '', /the Docker daemon at DOCKER_HOST/);
      assert.equal(findings[0]?.status, 'ok', 'the Node that runs this');
      assert.equal(findings.find(({ name }) => name === 'Simulator')?.status, 'ok');
    } finally {
      if (before === undefined) delete process.env['DOCKER_HOST'];
      else process.env['DOCKER_HOST'] = before;
    }
  });
});
