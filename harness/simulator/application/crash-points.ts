/**
 * The crash points of an ordinary program, across restarts. Its moments (node/moments.ts) are what it sends, and what
 * it does to its data. It has no `failPoint`, so the moments of its disk also serve as named points: `synced-wal.log`.
 */
import { getOrInsert } from '../../base/collections.ts';
import { UsageError } from '../../base/errors.ts';
import type { CrashPoint } from '../../cluster/cluster.ts';
import { filePattern } from '../../cluster/file-calls.ts';
import type { MomentClass } from '../../node/fault-state.ts';
import { Ambushes } from '../../node/ambushes.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Simulation } from './simulation.ts';

interface Victim {
  readonly id: string;
  hasUnsyncedData(): boolean;
  /** Whether the program has finished its start. */
  isUp(): boolean;
  die(moment: string, byPowerFailure: boolean): void;
}

function namePoint(verb: string, pattern: string): string {
  return `${verb}-${pattern.replaceAll(/[^\w.-]/g, '_')}`;
}

export class CrashPoints {
  /** How often the program has passed each named point since it started. */
  passes: Record<string, number> = {};
  readonly ambushes: Ambushes;
  readonly #victim: Victim;
  readonly #simulation: Simulation;
  /** By name: whether only SQLite would pass the point. */
  readonly #outOfReach = new Map<string, boolean>();
  #armed: { readonly name: string; left: number } | undefined;

  constructor(simulation: Simulation, victim: Victim) {
    this.#victim = victim;
    this.#simulation = simulation;
    this.ambushes = new Ambushes({
      now: () => simulation.world.now / NANOS_PER_MS,
      die(moment, torn) {
        victim.die(moment, torn);
        simulation.world.reportActivity({ node: victim.id, what: 'died' });
      },
      hasUnsyncedData: () => victim.hasUnsyncedData(),
      defer: (report) => simulation.tellHarness(() => simulation.harness.after(0, report)),
    });
  }

  /** Call at each start of the program. */
  begin(): void {
    this.passes = {};
    this.ambushes.begin();
  }

  /** Call for a file that SQLite has opened. Its native code passes no points. */
  excludeFile(file: string): void {
    for (const verb of ['wrote', 'synced', 'truncated', 'removed'])
      getOrInsert(this.#outOfReach, namePoint(verb, filePattern(file)), () => true);
  }

  arm(crash: CrashPoint | undefined): void {
    if (crash !== undefined && this.#outOfReach.get(crash.name) === true) {
      const why =
        "the simulator has no crash points at SQLite's files; use --runtime process with crash-point:at-sync";
      this.#simulation.world.refuse(
        new UsageError(`The fault crash-point:${crash.name} cannot be tested: ${why}.`),
      );
    }
    this.#armed = crash && { name: crash.name, left: crash.passes };
  }

  pass(kind: MomentClass, moment: string): void {
    const { isWaiting, moments } = this.ambushes;
    if (!isWaiting) return;
    if (this.#victim.isUp()) moments?.started({ status: () => ({}) });
    moments?.pass(kind, moment);
  }

  passFile(kind: MomentClass, verb: string, file: string): void {
    const pattern = filePattern(file);
    const name = namePoint(verb, pattern);
    this.#outOfReach.set(name, false);
    if (verb === 'synced' || kind === 'compaction') {
      const what = verb === 'synced' ? verb : 'replaced';
      this.#simulation.world.reportActivity({ node: this.#victim.id, what, file: pattern });
    }
    this.passes[name] = (this.passes[name] ?? 0) + 1;
    if (this.#armed?.name === name && --this.#armed.left === 0) {
      this.#armed = undefined;
      this.#victim.die(`${verb} ${pattern}`, false);
    } else this.pass(kind, `${verb} ${pattern}`);
  }
}
