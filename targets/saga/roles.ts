/** The roles in the cluster: the first node is the orchestrator, and each of the next three is a service. */
import type { NodeId } from '../../harness/node/program.ts';

export const ORCHESTRATOR: NodeId = 'n1';

export const SERVICES: Readonly<Record<string, NodeId>> = { flights: 'n2', hotels: 'n3', cars: 'n4' };
