/** Lets a Node process change what its child processes and threads get, however it starts them. */
import childProcess from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import workerThreads from 'node:worker_threads';
import { wrapMethod } from '../../base/wrap-method.ts';
import { type LaunchSettings, SETTINGS_FILE, prepareChild } from './launch.ts';

/**
 * Only for the preloaded script, which is bundled as CommonJS.
 *
 * @param redirect gets each argument and the value of each variable
 */
export function redirectChildren(redirect: (text: string) => string): void {
  const settings = JSON.parse(readFileSync(join(__dirname, SETTINGS_FILE), 'utf8')) as LaunchSettings;
  // Tests may replace this object.
  const parent = process.env;
  function prepareVariables(given: object): Record<string, string> {
    const env: Record<string, string> = {};
    // Node also passes on the properties of the prototype.
    for (const name in given) {
      const value = Reflect.get(given, name) as string | number | undefined;
      if (value !== undefined) env[name] = redirect(String(value));
    }
    return { ...env, ...prepareChild(env, parent, settings) };
  }
  function redirectArgument(value: unknown): unknown {
    if (Array.isArray(value)) return value.map(redirectArgument);
    return typeof value === 'string' ? redirect(value) : value;
  }

  wrapMethod(childProcess.ChildProcess.prototype, 'spawn', (_, [options], spawn) => {
    const { args, envPairs = [] } = options as { args: unknown; envPairs?: string[] };
    const env = prepareVariables(Object.fromEntries(envPairs.map((pair) => pair.split(/=(.*)/s))) as object);
    const pairs = Object.entries(env).map((entry) => entry.join('='));
    Object.assign(options as object, { args: redirectArgument(args), envPairs: pairs });
    return spawn();
  });
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    wrapMethod(childProcess, name, (_, args, run) => {
      const hasList = name !== 'execSync' && (Array.isArray(args[1]) || !args[1]);
      const at = hasList ? 2 : 1;
      const options = { ...(args[at] as { env?: object } | undefined) };
      args.splice(0, args.length, ...args.map(redirectArgument));
      args[at] = { ...options, env: prepareVariables(options.env ?? process.env) };
      return run();
    });
  // A thread with its own `env` or `execArgv` reads NODE_OPTIONS again.
  workerThreads.Worker = new Proxy(workerThreads.Worker, {
    construct(Worker, [file, options]: [unknown, { env?: unknown } | undefined], newTarget) {
      const env = options?.env ?? process.env;
      const isInherited = env === parent || typeof env !== 'object';
      if (isInherited) Object.assign(parent, prepareChild(parent, parent, settings));
      const changed = isInherited ? options : { ...options, env: prepareVariables(env) };
      return Reflect.construct(Worker, [file, changed], newTarget) as object;
    },
  });
}
