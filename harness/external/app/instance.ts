/** The inside of an instance (instance-main.ts): the argument of `start`, and the server for the harness's requests. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { dirname } from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { UsageError, didYouMean, messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { importUserModule } from '../../base/loading/loader.ts';
import { loadWithParameters } from '../../base/loading/parameters.ts';
import { describeThrown, describeValue, isProgrammingError } from '../../base/mistake.ts';
import { Bell, sleep } from '../../base/time.ts';
import { HOLDING, type Holding, RAN, UNCAUGHT } from '../../history/external/background.ts';
import { STARTUP } from '../../history/external/startup.ts';
import { Refusal } from '../../node/program.ts';
import type { Role, System } from '../system.ts';
import { describeUncaught } from '../uncaught.ts';
import type { InstanceCall, InstanceOperations } from './app.ts';
import {
  CONTROL,
  type InstanceConfig,
  type InstanceInfo,
  type Outcome,
  type Request,
  formatEvent,
} from './instance-protocol.ts';

// An `import` would also load the code behind `fetch`, at each start of an instance.
const { createServer } = process.getBuiltinModule('node:http');

/** How often a holder says that it still holds its lock. */
const HOLDING_MS = 100;
/** A process that has not run for this long was paused, by a fault or by a busy machine. */
const PAUSE_MS = 500;
const SIGTERM_EXIT_CODE = 143;
const START_FAILED = "the application's start failed:";

/** A target or a variant. */
interface Parts {
  readonly system?: System;
  readonly client?: { readonly forwards?: true };
}

/** What an instance reads of the target, which the harness has validated. */
export interface LoadedTarget extends Parts {
  readonly variants?: Readonly<Partial<Record<string, Parts>>>;
  readonly workloads: readonly {
    readonly name: string;
    readonly operations: Readonly<Record<string, string>>;
  }[];
}

/** Whether the functions that `start` returns perform the operations. Otherwise the target has a client. */
export function forwardsOperations(target: LoadedTarget, variant: string): boolean {
  return (target.variants?.[variant]?.client ?? target.client)?.forwards === true;
}

type Report = (event: string, value: Json | undefined) => void;

/**
 * Loads the target, calls its `start` or `main`, and serves the harness's requests. The simulator passes the instance's
 * own `process` and module loader. `isSpared` is true in a rerun that leaves out the faults at steps.
 */
export async function runInstance(
  { targetModule, variant, role, place, controlPort }: InstanceConfig,
  process = globalThis.process,
  load = (url: string) => loadWithParameters(url, () => importUserModule(url)),
  isSpared = (): boolean => false,
): Promise<void> {
  // Standard output is synchronous for pipes, so an event that was reported survives a kill.
  const report: Report = (event, value) => process.stdout.write(formatEvent(event, value));
  const instance = new Instance(report, process.stderr);
  const server = createServer((request, response) => {
    const body = request.method === 'GET' ? Promise.resolve(undefined) : json(request);
    body.then(
      async (given) => response.end(JSON.stringify(await instance.respond(request.url, given))),
      () => response.destroy(),
    );
  });
  // A socket that the server closes could meet a request on its way, whose outcome would then be unknown.
  server.keepAliveTimeout = 0;
  process.chdir(dirname(fileURLToPath(targetModule)));
  // Only an instance with a `start` function has a control port. A mock or a migration runs its `main`.
  if (controlPort !== undefined) handleErrorsAndSigterm(server, process, report);
  const module = await load(targetModule);
  const target = module['default'] as LoadedTarget;
  const system = target.variants?.[variant]?.system ?? target.system;
  const { start, main }: Partial<Role> = system?.kind === 'roles' ? system.roles[role] : {};
  if (main !== undefined) return main(place, process);
  const operations = await start?.({
    ...place,
    ran: (job: Json) => report(RAN, job),
    step: () => (isSpared() ? Promise.resolve() : instance.step()),
  } as never);
  if (forwardsOperations(target, variant) && target.workloads.length > 0)
    assertOperations(operations, target);
  // Even without workloads, the target's `requests` may call these functions.
  instance.operations = Object(operations) as InstanceOperations;
  await once(server.listen(controlPort, place.host), 'listening');
}

function assertOperations(returned: unknown, { workloads }: LoadedTarget): void {
  if (typeof returned !== 'object' || returned === null)
    throw new UsageError(
      `it returned ${describeValue(returned)}; return an object with a function for each operation, ` +
        'or give the target a client',
    );
  for (const { name, operations } of workloads)
    for (const [f, does] of Object.entries(operations))
      if (typeof Reflect.get(returned, f) !== 'function')
        throw new UsageError(`it returned no function "${f}", which the workload ${name} needs (${does})`);
}

/** The application's own listeners take precedence, as they would without splitbrain. */
function handleErrorsAndSigterm(server: Server, process: NodeJS.Process, report: Report): void {
  process.on('uncaughtException', (error: unknown) => {
    if (process.listenerCount('uncaughtException') > 1) return;
    const uncaught = describeUncaught(error);
    report(server.listening ? UNCAUGHT : STARTUP, uncaught);
    // Until the server listens, the harness shows the last lines of output, and a stack would push the message out.
    const output = server.listening ? uncaught.stack : `${START_FAILED} ${describeThrown(error)}`;
    process.stderr.write(`${output}\n`);
    process.exit(1);
  });
  // The first process of a container would ignore SIGTERM without a listener.
  process.on('SIGTERM', () => {
    if (process.listenerCount('SIGTERM') === 1) process.exit(SIGTERM_EXIT_CODE);
    server.close();
  });
}

class Instance {
  operations: InstanceOperations = {};
  readonly #report: Report;
  readonly #stderr: NodeJS.WritableStream;
  /** The detached calls that are running, by function and key. */
  readonly #detached = new Set<string>();
  /** The harness's requests to hold a step. Each returns when its step may go on. */
  readonly #pendingHolds = new Set<() => Promise<void>>();
  readonly #heldSteps = new Map<number, Bell>();
  #steps = 0;
  #holds = 0;
  #lastRunningMs = Date.now();
  #resumedMs = 0;

  constructor(report: Report, stderr: NodeJS.WritableStream) {
    this.#report = report;
    this.#stderr = stderr;
    // A pause matters before a hold too: the grant of a lock may have waited in a socket until its lease was over.
    setInterval(() => this.#noticePause(), HOLDING_MS).unref();
  }

  readonly step = async (): Promise<void> => {
    this.#steps++;
    const hold = this.#pendingHolds.values().next().value;
    await hold?.();
  };

  async respond(path: string | undefined, body: unknown): Promise<unknown> {
    if (path === CONTROL.perform) return this.#perform(body as Request);
    if (path === CONTROL.hold) return this.#holdStep(body as { waitMs: number; holdMs: number });
    if (path === CONTROL.release) this.#heldSteps.get((body as { id: number }).id)?.ring();
    return { hasSteps: this.#steps > 0 } satisfies InstanceInfo;
  }

  async #perform({ f, key, value, isDetached }: Request): Promise<Outcome> {
    // Methods that every object inherits, such as `toString`, are not operations.
    const isOperation = (name: string): boolean =>
      typeof this.operations[name] === 'function' && this.operations[name] !== Reflect.get({}, name);
    if (!isOperation(f)) {
      const names = Object.keys(this.operations).filter(isOperation);
      const message =
        `the application's start returned no function "${f}"${didYouMean(f, names)}; ` +
        `it returned ${names.join(', ') || 'none'}`;
      return { type: 'bug', message };
    }
    const call = async (): Promise<Outcome> => {
      try {
        const given = structuredClone(value);
        const returned = await this.operations[f]({ key, value: given, work: this.#createWork(key, value) });
        // As in a client, a function may fill in the steps of its transaction instead of returning them.
        const result =
          returned === undefined && JSON.stringify(given) !== JSON.stringify(value) ? given : returned;
        return JSON.parse(JSON.stringify({ type: 'ok', value: result })) as Outcome;
      } catch (error) {
        // `fetch` reports a network error as a TypeError with a cause.
        if (isProgrammingError(error) && (error as Error).cause === undefined)
          return { type: 'bug', message: describeThrown(error) };
        const message = messageOf(error) || inspect(error, { depth: 0 }).split('\n', 1)[0];
        return { type: error instanceof Refusal ? 'refused' : 'error', message };
      }
    };
    return isDetached ? this.#detach(`${f} ${key}`, call) : call();
  }

  /** Starts the call unless it is running already. Only an error that comes at once reaches the client. */
  async #detach(name: string, call: () => Promise<Outcome>): Promise<Outcome> {
    if (this.#detached.has(name)) return { type: 'ok' };
    this.#detached.add(name);
    const ended = call().then((outcome) => {
      this.#detached.delete(name);
      if (outcome.type !== 'ok') this.#stderr.write(`${name} failed: ${outcome.message}\n`);
      return outcome;
    });
    return Promise.race([ended, sleep(0).then((): Outcome => ({ type: 'ok' }))]);
  }

  /** The `work` of a call: it stands for what the holder of a lock does, and reports that it holds the lock. */
  #createWork(key: string, durationMs: Json): InstanceCall['work'] {
    return async (lost) => {
      const hold = `${Date.now()}.${++this.#holds}`;
      const endMs = performance.now() + Number(durationMs);
      const describeHolding = (): Holding => ({
        key,
        hold,
        atMs: this.#lastRunningMs,
        resumedMs: this.#resumedMs,
      });
      const reportHolding = (): void => {
        this.#noticePause();
        if (lost?.aborted !== true) this.#report(HOLDING, describeHolding());
      };
      const timer = setInterval(reportHolding, HOLDING_MS);
      reportHolding();
      await this.step();
      await sleep(endMs - performance.now(), lost);
      clearInterval(timer);
      reportHolding();
      if (lost?.aborted === true) this.#report(HOLDING, { ...describeHolding(), isLost: true });
    };
  }

  #noticePause(): void {
    const now = Date.now();
    if (now - this.#lastRunningMs > PAUSE_MS) this.#resumedMs = now;
    this.#lastRunningMs = now;
  }

  /**
   * Waits up to `waitMs` for the next step, and blocks it until it is released or `holdMs` is over. Returns the step's
   * id, or null if no step came.
   */
  async #holdStep({ waitMs, holdMs }: { waitMs: number; holdMs: number }): Promise<number | null> {
    const caught = new Bell();
    let id: number | null = null;
    const hold = async (): Promise<void> => {
      const stepId = this.#steps;
      const released = new Bell();
      id = stepId;
      this.#pendingHolds.delete(hold);
      this.#heldSteps.set(stepId, released);
      caught.ring();
      await sleep(holdMs, released);
      this.#heldSteps.delete(stepId);
    };
    this.#pendingHolds.add(hold);
    await sleep(waitMs, caught);
    this.#pendingHolds.delete(hold);
    return id;
  }
}
