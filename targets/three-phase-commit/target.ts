/**
 * Three-phase commit as a target. Its claims hold if nodes crash. They do not hold if the network is cut or late, and
 * `--claims all` shows that.
 */
import { nonBlocking } from '../../checkers/commit/non-blocking.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Claim, Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { checked, noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { client } from '../lib/transactions/client.ts';
import { DEFAULTS, SEARCH_OPTIONS } from '../lib/transactions/coordinator.ts';
import { safetyClaims, workloads } from '../two-phase-commit/workloads.ts';
import { roundMs } from './times.ts';

/** Faults under which silence means that a node has crashed. Under all others, a silent node may still be working. */
const CRASHES = ['kill', 'power', 'memory', 'crash-point', 'restart-storm', 'clients', 'clock'];

function underCrashes(claim: Claim): Claim {
  return { ...claim, under: CRASHES };
}

/** Blocked participants meet this need too, because a broken protocol never decides without its coordinator. */
const coordinatorDied: Need = {
  unmet: 'the run never had an in-doubt transaction decided with the coordinator down',
  remedy: 'run longer, or use --nemesis crash-point:any --interval 8s',
  isMet(run) {
    const check = checked(run, 'non-blocking');
    return check?.valid === false || Number(check?.details?.['decidedAlone']) > 0;
  },
};

export default defineTarget({
  name: 'three-phase-commit',
  summary:
    'Transactions over several stores by three-phase commit, which does not block on a crash but is ' +
    'unsafe in a network partition.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 4,
  nodesMin: 3,
  mayMiss: () => 0,
  needsTimelyMessages: true,
  nemesis: 'kill,power:one+minority+majority+all+leader,crash-point:any',
  client,
  options: { idleMs: 400 },
  upOptions: DEFAULTS,
  searchOptions: SEARCH_OPTIONS,
  workloads,
  checkers: [nonBlocking(roundMs), progress],
  claims: [
    ...safetyClaims.map(underCrashes),
    underCrashes(safe('participants that stay up decide within seconds', 'non-blocking')),
    underCrashes(safe('participants decide without their coordinator', 'non-blocking', coordinatorDied)),
    noNodeFails,
    progressOf('cluster'),
  ],
  variants: variantsBeside(import.meta.url, {
    'lone-time-outs': [
      'A participant that times out commits or aborts based on its own state, without asking the others.',
      'atomic-commitment',
    ],
    'eager-recovery': [
      'A restarted participant helps to decide transactions although its state may be outdated.',
      'atomic-commitment',
    ],
    'two-phases': [
      'The nodes run two-phase commit instead, which blocks while the coordinator is down.',
      'non-blocking',
    ],
  }),
});
