/**
 * Wrong on purpose: a coordinator keeps its counts of versions in memory, and makes versions under the same name after
 * a restart.
 *
 * Then two writes have one name. Replicas that know the first treat the second as a copy of it, confirm it, and do not
 * store it.
 */
import { Coordinator } from '../coordinator.ts';
import { dynamoProgram } from '../program.ts';

class ReusedVersions extends Coordinator {
  protected override get name(): string {
    return `${this.deps.context.id}.1`;
  }
}

export const node = dynamoProgram({ Coordinator: ReusedVersions });
