/** Runs git in a user's repository. It takes no optional locks, which would disturb the user's own git commands. */
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';

/** The output, or undefined if git is missing or fails. */
export function git(
  cwd: string,
  args: readonly string[],
  spawnOptions: SpawnSyncOptions = {},
): string | undefined {
  const options = { ...spawnOptions, cwd, encoding: 'utf8', maxBuffer: Infinity } as const;
  const { status, stdout } = spawnSync('git', ['--no-optional-locks', ...args], options);
  return status === 0 ? stdout.trim() : undefined;
}
