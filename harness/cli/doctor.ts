/**
 * `splitbrain doctor`: tells what this machine lacks for runs, what that prevents, and how to fix it. `--fix` does so
 * where it can, and `--install` provides what a suite's targets use.
 */
import { Command, Option } from 'commander';
import { EXIT, UsageError } from '../base/errors.ts';
import type { Finding } from '../programs/docker/diagnose.ts';
import { diagnose, fix } from '../tasks/doctor.ts';
import { print } from './common/print.ts';

const HELP = `
Examples:
  splitbrain doctor           check this machine without changing anything
  splitbrain doctor --fix     install and start Docker (Debian and Ubuntu, as root), build the base image,
                              and remove the containers that interrupted runs left behind
  splitbrain doctor --install install the databases that the targets in splitbrain.config.ts use, and the
                              C compiler that simulating them needs (Debian and Ubuntu, as root or with sudo)
  splitbrain doctor --install --vm
                              install QEMU and the guest's kernel for --runtime vm. --install alone does
                              so too if the suite uses that runtime, or if there is no configuration
  splitbrain doctor --json    print the results as JSON`;

export function chooseExitCode(findings: readonly Finding[]): number {
  return findings.some(({ status }) => status === 'missing') ? EXIT.unknown : EXIT.valid;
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

interface DoctorOptions {
  readonly fix?: boolean;
  readonly install?: true | string;
  readonly docker?: boolean;
  readonly vm?: boolean;
  readonly json?: boolean;
}

const say = (line: string): void => void process.stderr.write(`· ${line}\n`);

async function install({ install: config, docker = false, vm = false }: DoctorOptions): Promise<Finding[]> {
  // Loading the planner would slow down every other use of the command.
  const { installForSuite, installForVm } = await import('../tasks/install.ts');
  const { hasConfig } = await import('../suite/config-shape.ts');
  // `config` is true if the flag has no value. Without a suite, the VM is the only thing to install.
  const hasNoSuite = config === true && !docker && !hasConfig();
  if (vm || hasNoSuite) return [await installForVm(say)];
  return installForSuite({ config: config === true ? undefined : config, docker }, say);
}

async function runDoctor(options: DoctorOptions): Promise<void> {
  if (options.docker === true && options.install === undefined)
    throw new UsageError('--docker needs --install; to set up Docker whatever the suite uses, pass --fix');
  if (options.vm === true && options.install === undefined) throw new UsageError('--vm needs --install');
  if (options.fix === true) for (const problem of await fix(say)) say(`could not fix: ${problem}`);
  const findings = await (options.install === undefined ? diagnose() : install(options));
  process.exitCode = chooseExitCode(findings);
  if (options.json === true) print(JSON.stringify(findings, null, 2));
  else print(findings.length === 0 ? 'The suite needs no local database.' : render(findings));
}

export function doctorCommand(): Command {
  return new Command('doctor')
    .option('--fix', 'install and start Docker, build the base image, and remove leftover containers')
    .addOption(
      new Option(
        '--install [config]',
        "install the databases and the VM that a suite's targets use (default: splitbrain.config.ts)",
      ).conflicts('fix'),
    )
    .option('--docker', 'with --install: also set up Docker as --fix does, if the suite uses containers')
    .addOption(
      new Option(
        '--vm',
        'with --install: install what --runtime vm needs, whatever the suite uses',
      ).conflicts('docker'),
    )
    .option('--json', 'print the results of the checks as JSON')
    .addHelpText('after', HELP)
    .action(runDoctor);
}
