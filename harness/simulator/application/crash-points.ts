/**
 * The crash points of an ordinary program, across restarts. Its moments (node/moments.ts) are its sends and its file
 * operations. It cannot call `failPoint`, so each file operation also serves as a named point, such as
 * `synced-wal.log`.
 */
import { UsageError } from '../../base/errors.ts';
import type { CrashPoint } from '../../cluster/cluster.ts';
import { filePattern } from '../../cluster/file-calls.ts';
import type { MomentClass } from '../../node/fault-state.ts';
import { Ambushes } from '../../node/ambushes.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Simulation } from './simulation.ts';

interface CrashTarget {
  readonly id: string;
  hasUnsyncedData(): boolean;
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
  readonly #target: CrashTarget;
  readonly #simulation: Simulation;
  /** By the name of a point: whether only SQLite's native code passes it, which the simulator cannot see. */
  readonly #isSqliteOnly = new Map<string, boolean>();
  #armed: { readonly name: string; passesLeft: number } | undefined;

  constructor(simulation: Simulation, target: CrashTarget) {
    this.#target = target;
    this.#simulation = simulation;
    this.ambushes = new Ambushes({
      now: () => simulation.world.now / NANOS_PER_MS,
      die(moment, torn) {
        target.die(moment, torn);
        simulation.world.reportActivity({ node: target.id, what: 'died' });
      },
      hasUnsyncedData: () => target.hasUnsyncedData(),
      defer: (report) => simulation.tellHarness(() => simulation.harness.after(0, report)),
    });
  }

  begin(): void {
    this.passes = {};
    this.ambushes.begin();
  }

  excludeFile(file: string): void {
    for (const verb of ['wrote', 'synced', 'truncated', 'removed'])
      this.#isSqliteOnly.getOrInsert(namePoint(verb, filePattern(file)), true);
  }

  arm(crash: CrashPoint | undefined): void {
    if (crash !== undefined && this.#isSqliteOnly.get(crash.name) === true) {
      const why =
        "the simulator has no crash points at SQLite's files; use --runtime process with crash-point:at-sync";
      this.#simulation.world.refuse(
        new UsageError(`The fault crash-point:${crash.name} cannot be tested: ${why}.`),
      );
    }
    this.#armed = crash && { name: crash.name, passesLeft: crash.passes };
  }

  pass(kind: MomentClass, moment: string): void {
    const { isWaiting, moments } = this.ambushes;
    if (!isWaiting) return;
    // An ambush spares a node until it has started. An ordinary program has no status to report.
    if (this.#target.isUp()) moments?.started({ status: () => ({}) });
    moments?.pass(kind, moment);
  }

  passFile(kind: MomentClass, verb: string, file: string): void {
    const pattern = filePattern(file);
    const name = namePoint(verb, pattern);
    this.#isSqliteOnly.set(name, false);
    if (verb === 'synced' || kind === 'compaction') {
      const what = verb === 'synced' ? verb : 'replaced';
      this.#simulation.world.reportActivity({ node: this.#target.id, what, file: pattern });
    }
    this.passes[name] = (this.passes[name] ?? 0) + 1;
    if (this.#armed?.name === name) this.#armed.passesLeft--;
    if (this.#armed?.name === name && this.#armed.passesLeft === 0) {
      this.#armed = undefined;
      this.#target.die(`${verb} ${pattern}`, false);
    } else this.pass(kind, `${verb} ${pattern}`);
  }
}
