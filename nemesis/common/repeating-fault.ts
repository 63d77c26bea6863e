/** The base of faults that repeat a step while they are active, such as hunts, chains of crashes and storms. */
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { BackgroundLoop } from './background-loop.ts';

export abstract class RepeatingFault<Plan> {
  protected readonly plan: Plan;
  protected readonly ledger: FaultLedger;
  protected readonly loop: BackgroundLoop;

  constructor(plan: Plan, ledger: FaultLedger) {
    this.plan = plan;
    this.ledger = ledger;
    this.loop = new BackgroundLoop(ledger.cluster.time, () => this.step());
  }

  toFault(about: Omit<Fault, 'inject' | 'confirm' | 'heal'>): Fault {
    return {
      ...about,
      inject: () => this.start(),
      confirm: () => this.confirm(),
      heal: async () => {
        await this.stop();
        return this.restore();
      },
    };
  }

  protected start(): Promise<void> {
    return this.loop.start();
  }

  protected stop(): Promise<void> {
    return this.loop.stop();
  }

  protected abstract step(): Promise<void>;
  protected abstract confirm(): Promise<Confirmation>;
  /** Undoes what the steps have left, and confirms that. The loop has stopped. It is called again after an error. */
  protected abstract restore(): Promise<Confirmation>;
}
