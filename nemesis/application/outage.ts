/**
 * Takes a database away from an application for as long as a real failover does. Drivers and workers have watchdogs,
 * retry limits and back-offs of several seconds, and a short fault never reaches the code behind them.
 */
import type { FaultFamily } from '../../harness/cluster/fault.ts';
import { defineFamily } from '../common/family.ts';
import { partition } from '../network/partition.ts';
import { kill } from '../process/kill.ts';
import { pause } from '../process/pause.ts';
import { terminate } from '../process/terminate.ts';
import { CANDIDATES, aimAtNode, findCandidates } from './aim.ts';

const FAMILIES: Readonly<Record<string, FaultFamily>> = { kill, terminate, pause, partition };

export const outage = defineFamily({
  name: 'outage',
  summary: 'takes a database away from an application for 10 to 15 s, while no other fault is active',
  kinds: {
    kill: 'kills the database, so that connections break and new ones are refused',
    terminate: 'shuts the database down in order, so that it first tells its clients',
    pause: 'freezes the database, so that requests wait',
    partition: 'cuts the database off, so that requests wait and no connection can be opened',
  },
  ...CANDIDATES,
  needs: {
    kill: ['statements', 'kill'],
    terminate: ['statements', 'terminate'],
    pause: ['statements', 'pause'],
    partition: ['statements', 'cut'],
  },
  lastsMs: [10_000, 15_000],

  async aim({ kind, parameters }, ledger) {
    const found = findCandidates('databases', parameters.nodes, ledger);
    if (typeof found === 'string') return found;
    const inner = await aimAtNode(FAMILIES[kind], found.nodes[0], ledger);
    if (typeof inner === 'string') return inner;
    // `named` would make a replay inject the inner family's fault, without the length of an outage.
    const { named: _named, ...fault } = inner;
    return fault;
  },
});
