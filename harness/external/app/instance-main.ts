/**
 * The program of an instance whose application has a `start` function. It loads the target as the harness does, calls
 * `start` once, and serves the functions that this returns. The process is the application's own: its drivers live as
 * long as it does, and an error that nothing catches ends it. A mock or a migration runs its `main` in the same way.
 */
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import { CONFIG_VARIABLE, type InstanceConfig } from './instance-protocol.ts';

shortenOwnImports();
const { runInstance } = await import('./instance.ts');
// Node.js writes its cache when it exits, but most instances are killed.
process.getBuiltinModule('node:module').flushCompileCache();
await runInstance(JSON.parse(process.env[CONFIG_VARIABLE] ?? '') as InstanceConfig);
