/**
 * Native drivers connect past Node, so hooks.ts cannot check their writes. This file lets it check their calls instead,
 * by the settings that the driver has got. A module may create its client while the target is loaded, so the add-ons
 * are watched from then on.
 */
import { attempt } from '../../base/attempt.ts';
import { wrapMethod } from '../../base/wrap-method.ts';

type Client = new (...args: unknown[]) => object;

/** Returns an error if the caller may not use a client whose settings name these ports. */
type CheckCall = (driver: string, ports: readonly number[]) => Error | undefined;

interface NativeDriver {
  readonly title: string;
  /** The methods that connect or send. */
  readonly methods: readonly string[];
  /** What such a method returns if it fails, and has no callback. */
  readonly fail: (error: Error) => unknown;
  /** Whether a client with these arguments leaves its connections to JavaScript, or has none. */
  readonly isHarmless?: (args: readonly unknown[]) => boolean;
}

/** By the name of the class that the add-on exports. */
const DRIVERS: Readonly<Record<string, NativeDriver>> = {
  PQ: {
    title: 'pg-native',
    methods: ['$connect', '$connectSync', '$exec', '$execParams', '$sendQuery', '$sendQueryParams'],
    fail: () => false,
  },
  QueryEngine: {
    title: "Prisma's engine",
    methods: ['connect', 'query', 'startTransaction'],
    fail: (error) => Promise.reject(error),
    isHarmless: ([options, _logger, adapter]) =>
      adapter !== undefined ||
      /provider\s*=\s*"sqlite"/.test(String(Reflect.get(Object(options), 'datamodel'))),
  },
};

/** In a URL, or in a connection string of libpq. */
const PORT = /(?::|port='?)(\d+)/g;

let checkCall: CheckCall | undefined;
let isWatching = false;

export function watchNativeDrivers(): void {
  if (isWatching) return;
  isWatching = true;
  wrapMethod(process, 'dlopen', (_, [addOn], load) => {
    load();
    watchAddOn(Object((addOn as { exports?: unknown }).exports) as object);
  });
}

export function checkNativeCalls(check: CheckCall): void {
  checkCall = check;
}

export function watchAddOn(exports: Partial<Record<string, Client>>): void {
  for (const [name, driver] of Object.entries(DRIVERS)) {
    const exported = exports[name];
    if (typeof exported !== 'function') continue;
    const construct = (target: Client, args: unknown[]): object => {
      const client = new target(...args);
      if (driver.isHarmless?.(args) !== true) watchClient(client, driver, listPorts(args));
      return client;
    };
    Reflect.set(exports, name, new Proxy(exported, { construct }));
  }
}

function watchClient(client: object, { title, methods, fail }: NativeDriver, ports: number[]): void {
  for (const method of methods)
    wrapMethod(client, method, (_, args, call) => {
      if (method.includes('connect')) ports.push(...listPorts(args));
      const error = checkCall?.(title, ports);
      if (error === undefined) return call();
      const callback = args.at(-1);
      if (typeof callback !== 'function') return fail(error);
      process.nextTick(callback, error);
      return undefined;
    });
}

function listPorts(args: readonly unknown[]): number[] {
  return [...(attempt(() => JSON.stringify(args)) ?? '').matchAll(PORT)].map(([, port]) => Number(port));
}
