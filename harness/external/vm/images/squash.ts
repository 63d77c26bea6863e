/**
 * Writes images. An image is a SquashFS without compression, which would be emulated. The same files give the same
 * bytes, for any user and at any time.
 */
import { createHash } from 'node:crypto';
import { chmodSync, constants, copyFileSync, createReadStream, mkdirSync, rmSync, statSync } from 'node:fs';
import { lutimesSync, symlinkSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { HarnessError } from '../../../base/errors.ts';
import { lastLines } from '../../../cluster/not-started.ts';
import { BUILD_TIMEOUT_MS } from '../../../platform/image/build.ts';
import { type CommandOptions, runCommand } from '../../../platform/run-command.ts';

export const IMAGE_FILE = 'image';
/** Each size of a window needs its own snapshot. So an image is padded, as a sparse file, to one of a few sizes. */
const WINDOW_BYTES = { least: 2 ** 30, factor: 4 };
const OPTIONS = ['-noI', '-noD', '-noF', '-noX', '-no-xattrs', '-mkfs-time', '0', '-quiet', '-no-progress'];
const OUTPUT_LINES = 8;

export interface ImageFacts {
  /** Of the content. */
  readonly hash: string;
  readonly windowBytes: number;
}

/** What an image has at a path. */
export type Member =
  | { readonly type: 'directory' }
  | { readonly type: 'link'; readonly to: string }
  | { readonly type: 'text'; readonly text: string }
  /** A file of this machine. Python ignores its compiled files unless the sources keep their times. */
  | { readonly type: 'file'; readonly source: string; readonly keepsTime?: boolean };

/** By absolute path. */
export type Members = Map<string, Member>;

/** Throws a HarnessError with the end of the program's output. */
export async function runTool(
  [program, ...words]: readonly string[],
  options: Omit<CommandOptions, 'timeoutMs'>,
): Promise<void> {
  const { code, output } = await runCommand(program, words, { ...options, timeoutMs: BUILD_TIMEOUT_MS });
  if (code !== 0)
    throw new HarnessError(`${program} failed (exit code ${code}): ${lastLines(output, OUTPUT_LINES)}`);
}

export async function hashFile(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return hash.digest('hex').slice(0, 12);
}

/** What tells whether the members have changed, without reading their files. Git's index works in the same way. */
export function fingerprint(members: Members): unknown[] {
  return [...members].map(([path, member]) => {
    if (member.type !== 'file') return [path, member];
    const { size, ino, mtimeMs, ctimeMs } = statSync(member.source);
    return [path, member, size, ino, mtimeMs, ctimeMs];
  });
}

/** All members belong to root, and all users may read them. */
export async function squashMembers(
  members: Members,
  directory: string,
  signal: AbortSignal,
): Promise<ImageFacts> {
  const stage = join(directory, 'stage');
  const directories = new Set([stage]);
  for (const [path, member] of members) {
    const staged = join(stage, path);
    const parent = member.type === 'directory' ? staged : dirname(staged);
    for (let above = parent; above.length > stage.length; above = dirname(above)) directories.add(above);
    mkdirSync(parent, { recursive: true });
    stageMember(member, staged);
  }
  for (const path of directories) setModeAndTime(path, 0o755);
  await runTool(['mksquashfs', stage, join(directory, IMAGE_FILE), '-all-root', '-no-exports', ...OPTIONS], {
    signal,
    environment: { SOURCE_DATE_EPOCH: undefined },
  });
  rmSync(stage, { recursive: true });
  return finishImage(directory);
}

function stageMember(member: Member, path: string): void {
  if (member.type === 'link') {
    symlinkSync(member.to, path);
    lutimesSync(path, 0, 0);
  } else if (member.type === 'text') {
    writeFileSync(path, member.text);
    setModeAndTime(path, 0o644);
  } else if (member.type === 'file') {
    const { mode, mtime } = statSync(member.source);
    copyFileSync(member.source, path, constants.COPYFILE_FICLONE);
    setModeAndTime(path, mode & constants.S_IXUSR ? 0o755 : 0o644, member.keepsTime === true ? mtime : 0);
  }
}

function setModeAndTime(path: string, mode: number, time: Date | number = 0): void {
  chmodSync(path, mode);
  utimesSync(path, time, time);
}

/** Turns a tar archive into an image, with the archive's owners, and removes the archive. */
export async function squashArchive(
  archive: string,
  directory: string,
  signal: AbortSignal,
): Promise<ImageFacts> {
  const flags = [...OPTIONS, '-root-mode', '755', '-all-time', '0'];
  // sqfstar 4.5 ignores -root-uid, and gives the root directory to the user who runs it.
  const command = ['fakeroot', 'sqfstar', ...flags, join(directory, IMAGE_FILE)];
  await runTool(['sh', '-c', 'exec "$@" < "$0"', archive, ...command], {
    signal,
    environment: { SOURCE_DATE_EPOCH: undefined },
  });
  rmSync(archive);
  return finishImage(directory);
}

async function finishImage(directory: string): Promise<ImageFacts> {
  const file = join(directory, IMAGE_FILE);
  const hash = await hashFile(file);
  let windowBytes = WINDOW_BYTES.least;
  while (windowBytes < statSync(file).size) windowBytes *= WINDOW_BYTES.factor;
  truncateSync(file, windowBytes);
  return { hash, windowBytes };
}
