/** The parts of a cluster (cluster.ts) that its start, its probes and its operator work with. */
import type { ClusterPlan } from '../../cluster/cluster.ts';
import type { ApplicationControl } from '../app/control.ts';
import type { Supervisor } from '../app/supervisor.ts';
import type { Workers } from '../app/workers.ts';
import type { ClientProxies } from '../clients/proxies.ts';
import type { Deployment } from '../deployment.ts';
import type { SystemSpec } from '../roles.ts';
import type { ClusterAccess } from './access.ts';
import type { ClusterOutput } from './output.ts';

export interface ClusterParts {
  readonly plan: ClusterPlan;
  readonly spec: SystemSpec;
  readonly deployment: Deployment;
  readonly supervisor: Supervisor;
  readonly application: ApplicationControl | undefined;
  readonly workers: Workers | undefined;
  readonly proxies: ClientProxies | undefined;
  readonly access: ClusterAccess;
  readonly output: ClusterOutput;
  readonly stopped: AbortSignal;
  readonly usesFaketime: boolean;
}
