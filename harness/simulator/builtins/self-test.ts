/** Checks, on the running version of Node.js, what the replacements assume about its internals. */
import { deepStrictEqual } from 'node:assert';
import crypto from 'node:crypto';
import fs from 'node:fs';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { messageOf, type UsageError } from '../../base/errors.ts';
import { createRandom } from '../../base/random.ts';
import { type Host, runOnHost } from '../guard/host.ts';
import { NodeFiles } from './files/node-files.ts';
import { installBuiltins } from './install.ts';
import { setRealImmediate } from './internals.ts';
import { SimProcess } from './process.ts';

/** Runs on a new host with a process of its own, and throws if an assumption does not hold. */
export type Check = (host: TrialHost) => unknown;

/** No real file can be below this name, so a check does no harm if a replacement fails. */
const TRIAL_DIRECTORY = '/proc';
const EVENTS_MAX = 1000;

/** A minimal host with its own event queue, so that the checks need no `World`. */
class TrialHost implements Host {
  readonly id = 'self-test';
  readonly random = createRandom(this.id);
  readonly handles = new Set<object>();
  readonly cleanups = new Set<() => void>();
  readonly refusals: UsageError[] = [];
  readonly hasEnded = false;
  readonly #events = new Set<{ readonly atMs: number; readonly run: () => void }>();
  #ms = 0;

  wall(): number {
    return this.#ms;
  }

  monotonic(): number {
    return this.#ms;
  }

  after(ms: number, run: () => void): () => void {
    const event = { atMs: this.#ms + ms, run };
    this.#events.add(event);
    return () => void this.#events.delete(event);
  }

  awaitReal<T>(work: () => Promise<T>): Promise<T> {
    return runOnHost(undefined, work);
  }

  refuse(error: UsageError): void {
    this.refusals.push(error);
  }

  async run(check: Check): Promise<void> {
    const result = runOnHost(this, () => Promise.resolve(this).then(check)).then(() => true);
    // One turn of the real event loop lets all continuations of the last event run.
    const hasFinished = (): Promise<unknown> => Promise.race([result, new Promise<void>(setRealImmediate)]);
    for (let eventsLeft = EVENTS_MAX; !(await hasFinished()); eventsLeft--) {
      const event = [...this.#events].toSorted((a, b) => a.atMs - b.atMs).at(0);
      if (event === undefined || eventsLeft === 0) throw new Error('it waits for something real');
      this.#events.delete(event);
      this.#ms = event.atMs;
      runOnHost(this, event.run);
    }
    if (this.refusals.length > 0) throw this.refusals[0];
  }
}

const CHECKS: Readonly<Record<string, Check>> = {
  async timers() {
    await promisify(setTimeout)(5);
    deepStrictEqual([new Date().getTime(), performance.now(), process.hrtime()], [5, 5, [0, 5e6]]);
  },
  randomness(host) {
    const expected = createRandom(host.id).int(2 ** 32);
    deepStrictEqual(crypto.getRandomValues(Buffer.alloc(4)).readUInt32LE(), expected);
  },
  async compression(host) {
    deepStrictEqual(String(zlib.gunzipSync(await promisify(zlib.gzip)('text'))), 'text');
    deepStrictEqual(host.monotonic() > 0, true);
  },
  async files() {
    const file = `${TRIAL_DIRECTORY}/trial`;
    deepStrictEqual(resolve('trial'), file);
    fs.mkdirSync(TRIAL_DIRECTORY);
    fs.writeFileSync(file, 'a');
    await fs.promises.appendFile(file, 'b');
    await promisify(fs.utimes)(file, 1, 2);
    const { size, mtimeMs } = await fs.promises.stat(file);
    const [entry] = fs.readdirSync(TRIAL_DIRECTORY, { withFileTypes: true });
    const content = await text(fs.createReadStream(file));
    deepStrictEqual([content, size, mtimeMs, entry.isFile()], ['ab', 2, 2000, true]);
  },
  async 'whole files and trees'() {
    fs.mkdirSync(`${TRIAL_DIRECTORY}/tree`, { recursive: true });
    await promisify(fs.appendFile)('tree/trial', 'a');
    const entries = await fs.promises.readdir('.', { recursive: true, withFileTypes: true });
    const content = await fs.promises.readFile('tree/trial', 'utf8');
    deepStrictEqual([content, entries.map(({ parentPath }) => parentPath)], ['a', ['.', 'tree']]);
  },
  'refusal of real work'(host) {
    const real = runOnHost(undefined, () => setImmediate(() => undefined));
    // Constructing Node's own `Immediate` bypasses every replaced function.
    Reflect.construct(real.constructor, [() => undefined]);
    deepStrictEqual(host.refusals.splice(0).length, 1);
  },
};

export async function findFailingCheck(checks: Readonly<Record<string, Check>>): Promise<string | undefined> {
  const ignore = (): void => undefined;
  const plan = { argv: [], execArgv: [], env: {}, cwd: TRIAL_DIRECTORY, pid: 2, write: ignore, exit: ignore };
  for (const [name, check] of Object.entries(checks)) {
    const host = new TrialHost();
    try {
      installBuiltins();
      new SimProcess(host, { ...plan, files: new NodeFiles() });
      await host.run(check);
    } catch (error) {
      return describeFailedCheck(name, error);
    } finally {
      for (const cleanup of host.cleanups) cleanup();
    }
  }
  return undefined;
}

export function describeFailedCheck(name: string, error: unknown): string {
  const why = messageOf(error).replaceAll(/\s+/g, ' ');
  return (
    `the simulator's self-test of ${name} fails on Node.js ${process.version} (${why}). ` +
    'Use another release of Node.js 26'
  );
}

/** Why ordinary programs cannot be simulated on this version of Node.js, if so. */
export function findNodeObstacle(): Promise<string | undefined> {
  return runOnHost(undefined, () => findFailingCheck(CHECKS));
}
