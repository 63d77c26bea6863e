/** Keeps a simulated node's ambush (moments.ts) across restarts. A real node keeps it in a file (fault-state.ts). */
import type { Ambush } from './fault-state.ts';
import { Moments, type MomentsOptions } from './moments.ts';

export interface AmbushesOptions extends Pick<MomentsOptions, 'hasUnsyncedData'> {
  /** Milliseconds on a monotonic clock. */
  now(): number;
  die(moment: string, byPowerFailure: boolean): void;
  /** Runs `report` in a later event, because the harness must not continue in the middle of a node's event. */
  defer(report: () => void): void;
}

export class Ambushes {
  /** The moments of the node's current incarnation. Undefined while the node is down. */
  moments: Moments | undefined;
  readonly #options: AmbushesOptions;
  #active: { readonly ambush: Ambush; readonly died: (moment: string) => void } | undefined;
  /** Present from a death in an ambush until the harness has been told of it. */
  #pendingReport: (() => void) | undefined;

  constructor(options: AmbushesOptions) {
    this.#options = options;
  }

  get isWaiting(): boolean {
    return this.#active !== undefined;
  }

  begin(): Moments {
    this.moments = new Moments({
      now: () => this.#options.now(),
      die: (moment, { torn }) => this.#die(moment, torn),
      hasUnsyncedData: this.#options.hasUnsyncedData,
    });
    if (this.#active?.ambush.on.includes('start') === true) this.moments.lay(this.#active.ambush);
    return this.moments;
  }

  end(): void {
    this.moments?.lay(undefined);
    this.moments = undefined;
  }

  lay(ambush: Ambush, died: (moment: string) => void): void {
    this.#active = { ambush, died };
    this.moments?.lay(ambush);
  }

  /** Cancels this ambush, but no later one. A death that has not been reported yet is reported first. */
  callOff(ambush: Ambush): void {
    this.#pendingReport?.();
    if (this.#active?.ambush !== ambush) return;
    this.#active = undefined;
    this.moments?.lay(undefined);
  }

  #die(moment: string, torn: boolean): void {
    const active = this.#active;
    this.#active = undefined;
    this.#options.die(moment, torn);
    this.#pendingReport = () => {
      this.#pendingReport = undefined;
      active?.died(moment);
    };
    this.#options.defer(() => this.#pendingReport?.());
  }
}
