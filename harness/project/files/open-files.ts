/** Lists the files that processes have open for writing: from /proc on Linux, and from `lsof` elsewhere. */
import { execFile } from 'node:child_process';
import { constants, existsSync, lstatSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';

const STDERR_DESCRIPTOR = 2;
/** Generous, because it only guards against a hang. */
const LSOF_MS_MAX = 30_000;

export interface OpenFile {
  readonly pid: number;
  readonly path: string;
  readonly isWriteOnly: boolean;
}

/** Leaves out standard output and standard error. */
export async function listOpenFiles(
  pids: readonly number[],
  hasProc = existsSync('/proc/self/fd'),
): Promise<OpenFile[]> {
  if (pids.length === 0) return [];
  const files = hasProc ? pids.flatMap(readProc) : parseLsof(await runLsof(pids));
  return files.filter(({ path }) => attempt(() => statSync(path).isFile()) === true);
}

function readProc(pid: number): OpenFile[] {
  const descriptors = attempt(() => readdirSync(`/proc/${pid}/fd`).map(Number)) ?? [];
  return descriptors.flatMap((descriptor) => {
    const link = `/proc/${pid}/fd/${descriptor}`;
    // The link's permissions show how the file was opened.
    const mode = attempt(() => lstatSync(link).mode) ?? 0;
    if (descriptor <= STDERR_DESCRIPTOR || (mode & constants.S_IWUSR) === 0) return [];
    const path = attempt(() => readlinkSync(link)) ?? '';
    return { pid, path, isWriteOnly: (mode & constants.S_IRUSR) === 0 };
  });
}

function runLsof(pids: readonly number[]): Promise<string> {
  const args = ['-nPw', '-p', pids.join(), '-Fpfan'];
  // `lsof` also fails if one of the processes has exited, so only its output counts.
  return new Promise((resolve) => {
    execFile('lsof', args, { timeout: LSOF_MS_MAX, maxBuffer: Infinity }, (_, output) => resolve(output));
  });
}

/** Each line is one field, whose first letter names it. A file's name is its last field. */
function parseLsof(output: string): OpenFile[] {
  const fields: Record<string, string> = {};
  return output.split('\n').flatMap((line) => {
    fields[line.slice(0, 1)] = line.slice(1);
    const { p: pid, f: descriptor, a: access, n: path } = fields;
    const isWanted = line.startsWith('n') && Number(descriptor) > STDERR_DESCRIPTOR && /[wu]/.test(access);
    return isWanted ? { pid: Number(pid), path, isWriteOnly: access === 'w' } : [];
  });
}
