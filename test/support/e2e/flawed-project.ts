/** A project around test/fixtures/targets/flawed-target.ts. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './cli.ts';
import { Project } from './gate-project.ts';

export const COUNTING = {
  target: './flawed.ts',
  runtime: 'sim',
  workload: 'counting',
  nemesis: 'kill:leader',
  timeLimit: '6s',
  concurrency: 3,
  rate: 30,
  runs: 4,
  shrink: false,
} as const;

export function knowing(...failure: string[]): object {
  return { knownFailures: [{ target: './flawed.ts', failure, reason: 'issue 7', expires: '2999-01-01' }] };
}

export class FlawedProject extends Project {
  constructor(flaws: string[], test: object = {}, more: object = {}) {
    super({ tests: [{ ...COUNTING, ...test }], ...more });
    this.setFlaws(...flaws);
  }

  setFlaws(...flaws: string[]): void {
    const text = readFileSync(join(ROOT, 'test/fixtures/targets/flawed-target.ts'), 'utf8');
    this.write('flawed.ts', text.replace('FLAWS = []', `FLAWS = ${JSON.stringify(flaws)}`));
  }

  /** Returns the output as one line. */
  async expect(line: string, exitCode: number, says = /./): Promise<string> {
    const { code, stdout, stderr } = await this.run(line);
    assert.equal(code, exitCode, `${stdout}${stderr}`);
    const output = stdout.replaceAll(/\s+/g, ' ');
    assert.match(output, says);
    return output;
  }
}
