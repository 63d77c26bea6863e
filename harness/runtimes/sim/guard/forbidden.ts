/**
 * The functions that a simulated node must not call because their results differ from run to run, and what to use
 * instead. Promises, `queueMicrotask` and `process.nextTick` are allowed: they all run before the next event begins.
 */

interface Category {
  /** Their kind; completes "which is …". */
  readonly is: string;
  /** The replacement; completes "use …". */
  readonly instead: string;
  readonly things: readonly FunctionGroup[];
}

interface FunctionGroup {
  readonly holder: object;
  /** The text before a function's name in a call: `fs.`, or empty for globals. */
  readonly prefix: string;
  readonly names: readonly string[];
}

export interface Forbidden {
  readonly holder: object;
  readonly name: string;
  /** The call as a program writes it: `fs.readFileSync()`. */
  readonly call: string;
  readonly is: string;
  readonly instead: string;
}

function builtin(name: string): object {
  return process.getBuiltinModule(name) as object;
}

/** All functions of a module, except classes. */
function all(holder: object, prefix: string): FunctionGroup {
  const functions = Object.entries(holder).filter(([, value]) => typeof value === 'function');
  return { holder, prefix, names: functions.map(([name]) => name).filter((name) => /^[a-z]/.test(name)) };
}

/** Created when first needed, because it loads modules that many processes never use. */
function areas(): Category[] {
  const timers = ['setTimeout', 'setInterval', 'setImmediate'];
  const [fs, dns, http] = [builtin('fs'), builtin('dns'), ['request', 'get', 'createServer']];
  const timersPromises = builtin('timers/promises') as { readonly scheduler: object };
  return [
    {
      is: 'real time',
      instead: 'context.clock.monotonic(), or wall() for the time of day',
      things: [
        { holder: Date, prefix: 'Date.', names: ['now'] },
        { holder: globalThis, prefix: 'new ', names: ['Date'] },
        { holder: performance, prefix: 'performance.', names: ['now', 'mark', 'measure'] },
        { holder: process.hrtime, prefix: 'process.hrtime.', names: ['bigint'] },
        {
          holder: process,
          prefix: 'process.',
          names: ['hrtime', 'uptime', 'cpuUsage', 'memoryUsage', 'resourceUsage'],
        },
        { holder: builtin('os'), prefix: 'os.', names: ['uptime', 'loadavg', 'freemem', 'cpus'] },
      ],
    },
    {
      is: 'a real timer',
      instead: 'context.timers.after(ms, run)',
      things: [
        { holder: globalThis, prefix: '', names: timers },
        { holder: builtin('timers'), prefix: 'timers.', names: timers },
        { holder: timersPromises, prefix: 'timersPromises.', names: timers },
        { holder: timersPromises.scheduler, prefix: 'scheduler.', names: ['wait', 'yield'] },
        { holder: AbortSignal, prefix: 'AbortSignal.', names: ['timeout'] },
        { holder: Atomics, prefix: 'Atomics.', names: ['wait', 'waitAsync'] },
      ],
    },
    {
      is: 'real randomness',
      instead: 'context.random.next()',
      things: [
        { holder: Math, prefix: 'Math.', names: ['random'] },
        { holder: builtin('crypto'), prefix: 'crypto.', names: RANDOM_FUNCTIONS },
        { holder: globalThis.crypto, prefix: 'crypto.', names: ['getRandomValues', 'randomUUID'] },
      ],
    },
    {
      is: 'a real file',
      instead: 'context.disk',
      things: [all(fs, 'fs.'), all((fs as { promises: object }).promises, 'fs.promises.')],
    },
    {
      is: 'a real socket',
      instead: 'context.network, and context.clients for requests from outside',
      things: [
        {
          holder: builtin('net'),
          prefix: 'net.',
          names: ['connect', 'createConnection', 'createServer', 'Socket'],
        },
        { holder: builtin('dgram'), prefix: 'dgram.', names: ['createSocket'] },
        { holder: builtin('http'), prefix: 'http.', names: http },
        { holder: builtin('https'), prefix: 'https.', names: http },
        {
          holder: builtin('http2'),
          prefix: 'http2.',
          names: ['connect', 'createServer', 'createSecureServer'],
        },
        { holder: builtin('tls'), prefix: 'tls.', names: ['connect', 'createServer'] },
        all(dns, 'dns.'),
        all((dns as { promises: object }).promises, 'dns.promises.'),
        { holder: globalThis, prefix: '', names: ['fetch'] },
        { holder: globalThis, prefix: 'new ', names: ['WebSocket', 'EventSource'] },
      ],
    },
    {
      is: 'a real process or thread',
      instead: 'context.functions',
      things: [
        all(builtin('child_process'), 'child_process.'),
        { holder: builtin('worker_threads'), prefix: 'worker_threads.', names: ['Worker', ...CHANNELS] },
        { holder: globalThis, prefix: 'new ', names: CHANNELS },
        { holder: builtin('cluster'), prefix: 'cluster.', names: ['fork'] },
      ],
    },
    {
      is: 'an exit of the process that runs all nodes and the test',
      instead: '`throw new Error(…)`, which crashes only this node',
      things: [{ holder: process, prefix: 'process.', names: ['exit', 'abort', 'kill', 'reallyExit'] }],
    },
  ];
}

const CHANNELS = ['MessageChannel', 'BroadcastChannel'];

const RANDOM_FUNCTIONS = [
  'randomBytes',
  'pseudoRandomBytes',
  'randomFill',
  'randomFillSync',
  'randomInt',
  'randomUUID',
  'generateKey',
  'generateKeySync',
  'generateKeyPair',
  'generateKeyPairSync',
  'generatePrime',
  'generatePrimeSync',
];

/** All forbidden functions that this version of Node.js has and that can be replaced. */
export function forbidden(): Forbidden[] {
  return areas().flatMap(({ is, instead, things }) =>
    things.flatMap(({ holder, prefix, names }) =>
      names
        .filter((name) => name in holder && isReplaceable(Object.getOwnPropertyDescriptor(holder, name)))
        .map((name) => ({ holder, name, call: `${prefix}${name}()`, is, instead })),
    ),
  );
}

/** Whether the property is inherited, or can be redefined. */
function isReplaceable(property: PropertyDescriptor | undefined): boolean {
  return property === undefined || (property.configurable === true && property.get === undefined);
}
