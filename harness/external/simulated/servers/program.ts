/** Sets up a server for the simulator. What differs between the servers is in their folders (databases/). */
import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import type { Installation } from '../../../databases/database.ts';
import { DATABASES } from '../../../databases/kinds.ts';
import type { ServerProgram } from '../../system.ts';
import { DATA_PATH, ENVIRONMENT, describeLibrary, writeLibrary } from './library.ts';

/** @param home an empty directory */
export function install(program: ServerProgram, home: string): Installation {
  let library: string | undefined;
  return DATABASES[program.kind].simulation.install(program, {
    directory: join(home, 'data'),
    dataPath: DATA_PATH,
    describe: describeLibrary,
    run(executable, args, data) {
      // Tools such as initdb get only the fixed clock and randomness, and take no turns.
      if (library === undefined) {
        library = join(home, 'machine.so');
        writeLibrary(library, ['machine.c']);
      }
      const descriptors = [library, data.path].map((path) => openSync(path, 'r'));
      const { status, stderr, error } = spawnSync(executable, args, {
        ...data.owner,
        cwd: '/',
        env: { ...ENVIRONMENT, PATH: process.env['PATH'] },
        stdio: ['ignore', 'ignore', 'pipe', ...descriptors],
      });
      for (const descriptor of descriptors) closeSync(descriptor);
      return status === 0 ? undefined : (error?.message ?? String(stderr).trim());
    },
  });
}
