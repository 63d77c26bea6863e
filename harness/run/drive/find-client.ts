/** Finds the client that a run uses. The workload, the target and the target's variant may each define one. */
import { type ClientFactory, plainClient } from '../../client/client.ts';
import { findFunctions } from '../../external/clients/client.ts';
import type { ClientCode } from '../checks/evidence/client-hints.ts';
import { findKind } from '../kind.ts';
import { getSignatures } from '../target/define-workload.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import type { DriveRequest } from './request.ts';

/** The variant's client overrides the target's, which overrides the workload's. */
export function findClient(target: Target, workload: Workload, variant = ''): ClientFactory {
  return target.variants?.[variant]?.client ?? target.client ?? workload.client ?? plainClient;
}

type ClientSource = Pick<DriveRequest, 'target' | 'runtime' | 'plan'> & {
  readonly workload: Workload | undefined;
};

/**
 * The user's function for each operation, from which a report derives hints about bugs in the client. Undefined if the
 * client has no such functions, and for an application, whose functions may send any number of requests.
 */
export function findClientCode({ target, workload, runtime, plan }: ClientSource): ClientCode | undefined {
  if (workload === undefined || findKind(target, runtime).hasClientHints !== true) return undefined;
  const client = findClient(target, workload, plan.variant);
  // A client with `forwards` is the harness's own: it only passes each operation on to an instance.
  const functions = 'forwards' in client ? undefined : findFunctions(client);
  return functions && { functions, signatures: getSignatures(workload) ?? {} };
}
