/** Answers the harness's probes in the place of a system's nodes, from its deployment and the user's functions. */
import { UsageError } from '../base/errors.ts';
import type { Json, JsonObject } from '../base/json.ts';
import { describeThrown, isProgrammingError } from '../base/mistake.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { NodeId } from '../node/program.ts';
import type { ClusterParts } from './cluster/parts.ts';
import { ANSWER_MS, type Readiness } from './readiness.ts';
import { findRole } from './roles.ts';
import type { Protocol } from './system.ts';

/** What clock faults need besides Docker. */
export const CLOCK_CONDITIONS =
  'a `clock` function that asks the program for its time, and a program that libfaketime affects, which rules out ' +
  'Go and static binaries';

const TRIAL_OFFSET_MS = 5000;
const READINGS = 3;
/** A node counts as silent after this multiple of the time that `ready` takes without faults. */
const SILENCE_FACTOR = 3;

export class Probes {
  readonly #cluster: Cluster;
  readonly #parts: ClusterParts;
  readonly #readiness: Readiness;
  /** The shortest silence that shows a node to be unavailable. On a working node, `ready` can take almost this long. */
  #silenceMs = 0;

  constructor(cluster: Cluster, parts: ClusterParts, readiness: Readiness) {
    this.#cluster = cluster;
    this.#parts = parts;
    this.#readiness = readiness;
  }

  answer(node: NodeId, probe: string, body: JsonObject, timeoutMs: number): Json | Promise<Json> {
    if (probe === 'health') return this.#health(node, timeoutMs);
    if (probe === 'status') return this.#status(node, timeoutMs);
    return this.#parts.deployment.probe(node, probe, body, timeoutMs);
  }

  /** Tests the user's probes while no fault is in force. Later, a fault would mask their errors and delays. */
  async tryOut(): Promise<void> {
    const { deployment, access, usesFaketime } = this.#parts;
    const { nodes, system } = this.#cluster;
    const leading = nodes.filter((node) => this.#findFunction('leads', node) !== undefined);
    const asked = leading.find((node) => system?.entries.includes(node)) ?? leading.at(0) ?? nodes[0];
    const leads = this.#findFunction('leads', asked);
    await access.ask(leads, asked, ANSWER_MS).catch((error: unknown) => {
      if (isProgrammingError(error))
        throw new UsageError(`system.leads: ${describeThrown(error, leads)}`, { cause: error });
    });
    if (usesFaketime)
      for (const node of nodes)
        await tryClock(this.#cluster, node, () =>
          access.ask(this.#findFunction('clock', node), node, ANSWER_MS),
        );
    if (deployment.isBorrowed !== true) return;
    const begun = performance.now();
    await Promise.all(nodes.map((node) => this.#readiness.whyUnready(node, ANSWER_MS)));
    this.#silenceMs = Math.ceil(SILENCE_FACTOR * (performance.now() - begun));
  }

  /** Also asks a node that should be paused or down: an answer shows that the fault had no effect. */
  async #health(node: NodeId, timeoutMs: number): Promise<JsonObject> {
    const { deployment, access, usesFaketime } = this.#parts;
    const isRunning = (await deployment.state(node)) === 'running';
    if (!isRunning || !(await this.#readiness.isListening(node))) {
      const reason = await this.#readiness.whyUnready(node, Math.max(timeoutMs, this.#silenceMs));
      if (reason !== undefined) throw new Error(reason);
    }
    if (deployment.readClock) return { healthy: true, wall: deployment.readClock(node) };
    const clock = usesFaketime ? this.#findFunction('clock', node) : undefined;
    return { healthy: true, wall: (await access.ask(clock, node, timeoutMs).catch(() => null)) ?? null };
  }

  async #status(node: NodeId, timeoutMs: number): Promise<JsonObject> {
    if (this.#cluster.nodes.every((each) => this.#findFunction('leads', each) === undefined)) return {};
    const ask = this.#findFunction('leads', node);
    const leads = await this.#parts.access.ask(ask, node, timeoutMs);
    if (Array.isArray(leads))
      return { role: leads.length > 0 ? 'leader' : 'follower', shards: leads.map(String) };
    if (typeof leads !== 'number') return { role: leads ? 'leader' : 'follower' };
    // A role with a function of its own may be another program, with other terms.
    const group = this.#parts.spec.roles.find(({ spec }) => spec.leads === ask)?.name ?? '';
    // Only a safe integer gets a group, within which epochs are compared. Larger ones may be equal through rounding.
    return { role: 'leader', epoch: leads, ...(Number.isSafeInteger(leads) && { group }) };
  }

  #findFunction<Name extends 'leads' | 'clock'>(name: Name, node: NodeId): Protocol[Name] {
    const roleSpec: Protocol = findRole(this.#parts.spec.roles, node)?.spec ?? {};
    return roleSpec[name] ?? this.#parts.spec.protocol[name];
  }
}

/**
 * Throws a UsageError unless the program reports a skewed time, precisely enough to confirm faults. libfaketime
 * replaces functions of the C library, so programs that bypass it, as those in Go do, keep the true time.
 */
async function tryClock(
  { clocks, time }: Cluster,
  node: NodeId,
  read: () => Promise<number | undefined>,
): Promise<void> {
  await clocks?.skew(node, { offsetMs: TRIAL_OFFSET_MS });
  const readings: number[] = [];
  try {
    while (readings.length < READINGS) readings.push(Number(await time.sleep(2).then(read)));
  } catch (error) {
    throw new UsageError(`system.clock failed for ${node}: ${describeThrown(error)}`, { cause: error });
  }
  const aheadMs = Math.round(readings[READINGS - 1] - time.wall());
  await clocks?.skew(node, {});
  if (!(Math.abs(aheadMs - TRIAL_OFFSET_MS) < TRIAL_OFFSET_MS / 2))
    throw new UsageError(
      `the clock fault has no effect on the program of ${node}: its clock was set ${TRIAL_OFFSET_MS} ms ahead, but ` +
        `system.clock was ${aheadMs} ms ahead; remove clock from --nemesis`,
    );
  if (readings.every((ms) => ms % 1000 === 0))
    throw new UsageError(
      'system.clock must return the time with millisecond precision: whole seconds cannot confirm a small clock skew',
    );
}

export function notUnderFaketime(problem: string): UsageError {
  return new UsageError(
    `${problem}\nFor the clock fault, the program runs under libfaketime, with which some programs hang or do not ` +
      'start (jemalloc, as in Redis; musl, as in Alpine). If it starts without this fault, remove clock from ' +
      '--nemesis.',
  );
}
