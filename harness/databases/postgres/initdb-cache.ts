/**
 * Keeps what `initdb` writes, because copying that takes a tenth of the time. The simulator and local processes have
 * entries of their own: the simulator's needs a C compiler, and ignores this machine's time zone.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { tryReadFile } from '../../base/attempt.ts';
import { buildOnce } from '../../base/loading/cache.ts';
import type { LocalUser } from '../../platform/process/user.ts';
import { DataDirectory, type Snapshot } from '../../platform/process/data-directory.ts';
import { writeInitScript } from './start.ts';

/** Calls `initialize` once for each version of the server and of `inputs`. */
export function initializeOnce(executable: string, inputs: unknown, initialize: () => Snapshot): Snapshot {
  const { size, mtimeMs } = statSync(executable);
  const key = [executable, size, mtimeMs, inputs, describeLocales()];
  return deserialize(buildOnce(key, () => serialize(initialize()))) as Snapshot;
}

/** The installed locales are a part of the key, because they decide which locale `initdb` picks for the cluster. */
function describeLocales(): string {
  return String(spawnSync('locale', ['-a']).stdout);
}

/** Creates PGDATA for a local process, unless it exists, as after a migration. */
export function createFirstData(
  executable: string,
  locale: string | undefined,
  env: NodeJS.ProcessEnv,
  user: LocalUser | undefined,
): void {
  const { PGDATA, PATH = '', TZ = tryReadFile('/etc/localtime') } = env;
  if (PGDATA === undefined || existsSync(PGDATA)) return;
  const script = writeInitScript(locale);
  try {
    const data = new DataDirectory(PGDATA, user);
    const initialize = (): Snapshot => {
      const withServer = { ...env, PATH: `${dirname(executable)}:${PATH}` };
      execFileSync('sh', ['-ec', script], { ...user, cwd: '/', env: withServer, stdio: 'ignore' });
      return data.read();
    };
    data.restore(initializeOnce(executable, [script, TZ], initialize));
  } catch {
    // The node's own script then runs `initdb`, and its log shows any error.
    rmSync(PGDATA, { recursive: true, force: true });
  }
}
