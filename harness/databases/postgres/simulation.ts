/** PostgreSQL in the simulator: its settings, its user, and its first data. */
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { DataDirectory, type Snapshot } from '../../platform/process/data-directory.ts';
import { findLocalUser } from '../../platform/process/user.ts';
import type { ServerProgram } from '../../external/system.ts';
import type { Installation, ServerKind, ServerSite } from '../database.ts';
import { initializeOnce } from './initdb-cache.ts';

/** These only make a start cheaper, so the user's settings replace them. */
const DEFAULTS = {
  shared_buffers: '16MB',
  max_files_per_process: 200,
  huge_pages: 'off',
  jit: 'off',
};
/** These replace the user's, whose values would leave the simulation or wait outside a turn. */
const FIXED = {
  listen_addresses: '127.0.0.1',
  port: 5432,
  unix_socket_directories: '',
  dynamic_shared_memory_type: 'mmap',
  logging_collector: 'off',
  log_destination: 'stderr',
  log_hostname: 'off',
};

export const SIMULATION: ServerKind = { stopSignal: 'SIGINT', install };

function install(
  { executable, settings, initdb = [], initialData }: ServerProgram,
  site: ServerSite,
): Installation {
  const data = new DataDirectory(site.directory, findLocalUser('postgres') ?? findLocalUser('nobody'));
  // The site fixes clock and randomness, so the cluster has the same identifier on every machine.
  const initialize = (): Snapshot => {
    const program = join(dirname(realpathSync(executable)), 'initdb');
    const problems = new Set<string>();
    for (const flags of initdb) {
      const problem = site.run(program, [...flags, site.dataPath], data);
      if (problem === undefined) return data.read();
      problems.add(problem);
    }
    throw new UsageError(`${program} failed: ${[...problems].join('\n')}`);
  };
  const template =
    initialData === undefined
      ? initializeOnce(executable, [initdb, site.describe()], initialize)
      : // The statistics depend on the timing of the migration, and would decide when autovacuum runs.
        new Map(data.read(join(initialData, 'pg'))).set('pg_stat', new Map());
  const version = Number((template.get('PG_VERSION') as Buffer).toString());
  const allSettings = {
    ...DEFAULTS,
    ...settings,
    ...FIXED,
    ...(version >= 18 && { io_method: 'sync' }),
  };
  const args = Object.entries(allSettings).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
  return { args: ['-D', site.dataPath, ...args], data, template };
}
