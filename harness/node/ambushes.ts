/**
 * The ambush that waits for a simulated node. It outlives restarts, while each start of the node has its own moments
 * (moments.ts). A real node keeps it in a file instead (fault-state.ts).
 */
import type { Ambush } from './fault-state.ts';
import { Moments, type MomentsOptions } from './moments.ts';

export interface AmbushesOptions extends Pick<MomentsOptions, 'hasUnsyncedData'> {
  /** Milliseconds on a monotonic clock. */
  now(): number;
  die(moment: string, byPowerFailure: boolean): void;
  /** Runs `report` in a later event: the harness must not continue in the middle of a node's. */
  defer(report: () => void): void;
}

export class Ambushes {
  /** Those of the node's current start. */
  moments: Moments | undefined;
  readonly #options: AmbushesOptions;
  #laid: { readonly ambush: Ambush; readonly died: (moment: string) => void } | undefined;
  /** Tells the harness of a death in an ambush, unless it has been told. */
  #report: (() => void) | undefined;

  constructor(options: AmbushesOptions) {
    this.#options = options;
  }

  get isWaiting(): boolean {
    return this.#laid !== undefined;
  }

  /** Call at each start of the node. */
  begin(): Moments {
    this.moments = new Moments({
      now: () => this.#options.now(),
      die: (moment, { torn }) => this.#die(moment, torn),
      hasUnsyncedData: this.#options.hasUnsyncedData,
    });
    if (this.#laid?.ambush.on.includes('start') === true) this.moments.lay(this.#laid.ambush);
    return this.moments;
  }

  /** Call when the node is down. */
  end(): void {
    this.moments?.lay(undefined);
    this.moments = undefined;
  }

  lay(ambush: Ambush, died: (moment: string) => void): void {
    this.#laid = { ambush, died };
    this.moments?.lay(ambush);
  }

  callOff(ambush: Ambush): void {
    this.#report?.();
    if (this.#laid?.ambush !== ambush) return;
    this.#laid = undefined;
    this.moments?.lay(undefined);
  }

  #die(moment: string, torn: boolean): void {
    const laid = this.#laid;
    this.#laid = undefined;
    this.#options.die(moment, torn);
    this.#report = () => {
      this.#report = undefined;
      laid?.died(moment);
    };
    this.#options.defer(() => this.#report?.());
  }
}
