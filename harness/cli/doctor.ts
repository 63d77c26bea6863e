/**
 * `splitbrain doctor`: tells what this machine lacks for runs, what that prevents, and how to fix it. `--fix` does so
 * where it can.
 */
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import type { Finding } from '../programs/docker/diagnose.ts';
import { diagnose, fix, NODE_FINDING } from '../tasks/doctor.ts';
import { print } from './common/print.ts';

const HELP = `
Examples:
  splitbrain doctor           check this machine without changing anything
  splitbrain doctor --fix     install and start Docker (Debian and Ubuntu, as root), build the base image,
                              and remove the containers that interrupted runs left behind
  splitbrain doctor --json    print the results as JSON

Exit codes: 0 nothing is missing, 2 containers cannot run but --runtime process works, 255 no test can run.`;

export function chooseExitCode(findings: readonly Finding[]): number {
  const missing = findings.filter(({ status }) => status === 'missing');
  if (missing.some(({ name }) => name === NODE_FINDING)) return EXIT.harness;
  return missing.length === 0 ? EXIT.valid : EXIT.unknown;
}

export function render(findings: readonly Finding[]): string {
  const width = Math.max(...findings.map(({ name }) => name.length));
  const indent = ' '.repeat('limited'.length + width + 4);
  return findings
    .flatMap(({ name, status, detail, cost, remedy }) => [
      `${status.padEnd('limited'.length)}  ${name.padEnd(width)}  ${detail}`,
      ...(cost === undefined ? [] : [`${indent}impact: ${cost}`]),
      ...(remedy === undefined ? [] : [`${indent}fix:    ${remedy}`]),
    ])
    .join('\n');
}

async function runDoctor(options: { readonly fix?: boolean; readonly json?: boolean }): Promise<void> {
  if (options.fix === true) {
    const say = (line: string): void => void process.stderr.write(`· ${line}\n`);
    for (const problem of await fix(say)) say(`could not fix: ${problem}`);
  }
  const findings = await diagnose();
  process.exitCode = chooseExitCode(findings);
  print(options.json === true ? JSON.stringify(findings, null, 2) : render(findings));
}

export function doctorCommand(): Command {
  return new Command('doctor')
    .description('check that this machine can run tests (Node.js, Docker, disk, memory), and suggest fixes')
    .option('--fix', 'install and start Docker, build the base image, and remove leftover containers')
    .option('--json', 'print the results of the checks as JSON')
    .addHelpText('after', HELP)
    .action(runDoctor);
}
