/** The contract of a scenario, which is one kind of the `scenario` family. */
import type { z } from 'zod';
import type { Ability } from '../../harness/cluster/abilities.ts';
import type { Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { Json } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';

export interface ScenarioKind<P extends Json = Json> {
  /** For `splitbrain list`. */
  readonly summary: string;
  readonly needs: readonly Ability[];
  readonly parameters: z.ZodType<P>;
  /** Draws the parameters. `detail` is the text after `=` in the kind's name. */
  draw(nodes: readonly NodeId[], random: Random, detail?: string): P;
  /** As `FaultFamily.aim`. */
  begin(drawn: P, ledger: FaultLedger): Promise<Fault | string>;
}

/** Takes the type of the parameters from their schema. */
export function defineScenario<P extends Json>(kind: ScenarioKind<P>): ScenarioKind {
  return kind;
}
