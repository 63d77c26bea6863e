/**
 * The crash points of an ordinary program, across restarts. Its moments (node/moments.ts) are what it sends, and what
 * it does to its data. It has no `failPoint`, so the moments of its disk also serve as named points: `synced-wal.log`.
 */
import type { CrashPoint } from '../../cluster/cluster.ts';
import { filePattern } from '../../cluster/file-calls.ts';
import type { MomentClass } from '../../node/fault-state.ts';
import { Ambushes } from '../../node/ambushes.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Simulation } from './simulation.ts';

interface Victim {
  /** Whether the program has finished its start. */
  isUp(): boolean;
  die(moment: string, byPowerFailure: boolean): void;
}

export class CrashPoints {
  /** How often the program has passed each named point since it started. */
  passes: Record<string, number> = {};
  readonly ambushes: Ambushes;
  readonly #victim: Victim;
  #armed: { readonly name: string; left: number } | undefined;

  constructor(simulation: Simulation, victim: Victim) {
    this.#victim = victim;
    this.ambushes = new Ambushes({
      now: () => simulation.world.now / NANOS_PER_MS,
      die: (moment, torn) => victim.die(moment, torn),
      defer: (report) => simulation.tellHarness(() => simulation.harness.after(0, report)),
    });
  }

  /** Call at each start of the program. */
  begin(): void {
    this.passes = {};
    this.ambushes.begin();
  }

  arm(crash: CrashPoint | undefined): void {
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
    const name = `${verb}-${pattern.replaceAll(/[^\w.-]/g, '_')}`;
    this.passes[name] = (this.passes[name] ?? 0) + 1;
    if (this.#armed?.name === name && --this.#armed.left === 0) {
      this.#armed = undefined;
      this.#victim.die(`${verb} ${pattern}`, false);
    } else this.pass(kind, `${verb} ${pattern}`);
  }
}
