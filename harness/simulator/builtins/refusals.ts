/** Refuses the functions of Node.js that are not simulated. Each refusal names the line that made the call. */
import { asyncWrapProviders, createHook } from 'node:async_hooks';
import { builtinModules } from 'node:module';
import { UsageError } from '../../base/errors.ts';
import { isOfHarness, isOfNode, stackHere } from '../../base/stack.ts';
import { currentHost, type Host, runOnHost } from '../guard/host.ts';
import { supervisor } from '../guard/supervisor.ts';
import { loadBuiltin } from './internals.ts';
import {
  type AnyFunction,
  createRefusal,
  describeCaller,
  isNodeProgram,
  refuse,
  replace,
  replaceForApplications,
} from './replace.ts';

/** The names of functions by module, separated by spaces. `*` stands for all functions that are not classes. */
type Calls = Readonly<Record<string, string>>;

const THREADS: Calls = {
  worker_threads: 'Worker BroadcastChannel',
  global: 'BroadcastChannel',
  Atomics: 'wait waitAsync',
};
const PROCESSES: Calls = { child_process: '*', cluster: 'fork' };

/** `is` completes "which is …", and `instead` completes "use …". */
const FORBIDDEN_TO_PROGRAMS: readonly { is: string; instead: string; calls: Calls }[] = [
  {
    is: 'a real file',
    instead: 'context.disk',
    calls: { fs: '* Utf8Stream', 'fs/promises': '*', zlib: 'zipFiles', ZipFile: 'open openSync' },
  },
  {
    is: 'a real socket',
    instead: 'context.network, and context.clients for requests from outside',
    calls: {
      net: 'connect createConnection createServer Socket BoundSocket',
      dgram: 'createSocket',
      http: 'request get createServer',
      https: 'request get createServer',
      http2: 'connect createServer createSecureServer',
      tls: 'connect createServer',
      dns: '*',
      'dns/promises': '*',
      global: 'fetch WebSocket EventSource',
    },
  },
  { is: 'a real process or thread', instead: 'context.functions', calls: { ...THREADS, ...PROCESSES } },
  {
    is: 'an exit of the process that runs all nodes and the test',
    instead: '`throw new Error(…)`, which crashes only this node',
    calls: { process: 'exit abort kill reallyExit' },
  },
];

/** Modules read their own files while they load, and a target's file may prepare its test. */
const ALLOWED_WHILE_LOADING = /Sync\(|^fs\.(promises\.)?(read(File|dir|link)|l?stat|exists|access|realpath)/;

/** Node.js offers each new module only with the prefix `node:`. These are the ones that the simulator knows. */
const KNOWN_MODULES = /^node:(sea|sqlite|test|test\/reporters)$/;

const REFUSED_TO_ALL: Readonly<Record<string, Calls>> = {
  'it would use real timers': { util: 'debounce throttle' },
  'all nodes would share its locks': { locks: 'request query' },
};

const REFUSED_TO_APPLICATIONS: Readonly<Record<string, Calls>> = {
  'threads are not simulated': THREADS,
  'child processes are not simulated': PROCESSES,
  'it would use real files and real time': {
    wasi: 'WASI',
    v8: 'writeHeapSnapshot startCpuProfile startHeapProfile',
    report: 'writeReport',
  },
  'it would act on the process that runs all nodes': {
    process: 'execve _kill _debugProcess setuid seteuid setgid setegid setgroups initgroups',
    inspector: 'open',
  },
};

/** Native resources that wait for nothing by themselves, or whose waiting is simulated. */
const HARMLESS_RESOURCES =
  /^(PROMISE|FSREQCALLBACK|ZLIB|BLOBREADER|HTTP(INCOMING|CLIENT).*|DNSCHANNEL|WRITEWRAP|JSSTREAM)$/;

/** `call` is as a program writes it: `fs.readFileSync()`. */
function listCalls(calls: Calls): { holder: object; name: string; call: string }[] {
  const specialHolders: Partial<Record<string, (name: string) => unknown>> = {
    global: () => globalThis,
    Atomics: () => Atomics,
    report: () => process.report,
    locks: (): unknown => Reflect.get(loadBuiltin('worker_threads'), 'locks'),
    ZipFile: (): unknown => Reflect.get(loadBuiltin('zlib'), 'ZipFile'),
  };
  return Object.entries(calls).flatMap(([module, listed]) => {
    const holder = Object((specialHolders[module] ?? loadBuiltin)(module)) as object;
    const prefix = module === 'global' ? '' : `${module.replace('/', '.')}.`;
    const functions = Object.keys(holder).filter((name) => /^[a-z]/.test(name));
    const names = listed.split(' ').flatMap((name) => (name === '*' ? functions : name));
    return names.map((name) => ({
      holder,
      name,
      call: `${/^[A-Z]/.test(name) ? 'new ' : ''}${prefix}${name}()`,
    }));
  });
}

function mayCallReal(host: Host): boolean {
  if (!isNodeProgram(host) || supervisor?.isInteractive === true) return true;
  const caller = stackHere().find(({ file }) => file !== '' && !file.startsWith(import.meta.dirname));
  // Node.js and the harness use files in a node's event: to write to the console, or to show an assertion.
  return caller !== undefined && (isOfNode(caller) || isOfHarness(caller));
}

function callWhileLoading(host: Host, call: string, args: unknown[], real: AnyFunction): unknown {
  if (call.endsWith('Sync()')) return runOnHost(undefined, () => real(...args));
  if (call.startsWith('fs.promises.')) return host.awaitReal(() => real(...args) as Promise<unknown>);
  const callback = args.pop() as AnyFunction;
  const read = (): Promise<unknown[]> =>
    new Promise((resolve) => void real(...args, (...outcome: unknown[]) => resolve(outcome)));
  return void host.awaitReal(read).then((outcome) => callback(...outcome));
}

export function forbidToPrograms(): void {
  for (const { is, instead, calls } of FORBIDDEN_TO_PROGRAMS)
    for (const { holder, name, call } of listCalls(calls))
      replace(holder, name, (host, args, self, real) => {
        if (host.isLoading === true && ALLOWED_WHILE_LOADING.test(call))
          return callWhileLoading(host, call, args, real);
        if (mayCallReal(host)) return real.apply(self, args);
        const error = new UsageError(
          `${describeCaller()}: ${host.id} calls ${call}, which is ${is}. This is not allowed in the simulator, ` +
            `where the same seed must give the same run: use ${instead}.`,
        );
        host.refuse(error);
        throw error;
      });
}

export function refuseToAll(): void {
  const unknownModules = builtinModules
    .filter((name) => name.startsWith('node:') && !KNOWN_MODULES.test(name))
    .map((name) => name.slice('node:'.length))
    .map((name) => [name, Object.keys(loadBuiltin(name)).join(' ')] as const);
  const refused = { ...REFUSED_TO_ALL, 'that module is not simulated': Object.fromEntries(unknownModules) };
  for (const [why, calls] of Object.entries(refused))
    for (const { holder, name, call } of listCalls(calls))
      replace(holder, name, (host) => refuse(host, call, why));
}

export function refuseToApplications(): void {
  for (const [why, calls] of Object.entries(REFUSED_TO_APPLICATIONS))
    for (const { holder, name, call } of listCalls(calls))
      replaceForApplications(holder, name, (host) => refuse(host, call, why));
  // `promisify(execFile)` does not go through the module's exports.
  const children = process.getBuiltinModule('node:child_process').ChildProcess.prototype;
  replaceForApplications(children, 'spawn', (host) =>
    refuse(host, 'child_process.spawn()', 'child processes are not simulated'),
  );
  // This refusal does not end the run, because many packages fall back to JavaScript.
  replaceForApplications(process, 'dlopen', (host, args) => {
    const call = `process.dlopen() for ${String(args[1])}`;
    const error = createRefusal(host, call, 'native add-ons are not simulated');
    throw Object.assign(error, { code: 'ERR_DLOPEN_FAILED' });
  });
  refuseRealWork();
}

/** Ends the run if a host starts real asynchronous work that no replaced function has caught. */
function refuseRealWork(): void {
  const types = [...Object.keys(asyncWrapProviders), 'Timeout', 'Immediate'];
  // Creating a child process is refused with a better message.
  const realTypes = new Set(types.filter((type) => !HARMLESS_RESOURCES.test(type) && type !== 'PROCESSWRAP'));
  const init = (_id: number, type: string, _trigger: number, resource: object): void => {
    const host = realTypes.has(type) ? currentHost() : undefined;
    if (host === undefined || isNodeProgram(host) || supervisor?.isInteractive === true) return;
    if (!type.endsWith('REQUEST')) {
      reportRealWork(host, type);
      return;
    }
    // A `…REQUEST` is a job of OpenSSL, which is asynchronous only if Node.js later assigns it an `ondone` callback.
    const set = (value: unknown): void => {
      reportRealWork(host, type);
      Object.defineProperty(resource, 'ondone', { value });
    };
    Object.defineProperty(resource, 'ondone', { configurable: true, set });
  };
  const options = { init, trackPromises: false };
  createHook(options).enable();
}

/** Must not throw, since an error in a hook ends the process. */
function reportRealWork(host: Host, type: string): void {
  const stack = stackHere().filter(({ file }) => file !== '' && file !== import.meta.filename);
  // Finds the outermost function of Node.js, which is the one that the program has called.
  const callerIndex = stack.findIndex((frame) => !isOfNode(frame));
  const nodeFunction = stack
    .slice(0, callerIndex < 0 ? undefined : callerIndex)
    .findLast(({ file }) => !file.endsWith('/task_queues'));
  const why = `that starts real work (${type}), which is not simulated`;
  const call = `${nodeFunction?.function ?? ''}() of ${nodeFunction?.file ?? 'Node.js'}`;
  host.refuse(createRefusal(host, call, why));
}
