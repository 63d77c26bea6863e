/** The registry of fault families, which `--nemesis` names. */
import type { FaultFamily } from '../harness/cluster/fault.ts';
import { offline } from './application/offline.ts';
import { outage } from './application/outage.ts';
import { statements } from './application/statements.ts';
import { steps } from './application/steps.ts';
import { terminate } from './process/terminate.ts';
import { bitFlip } from './storage/bit-flip.ts';
import { clients } from './network/clients.ts';
import { clock } from './clock/clock.ts';
import { connections } from './network/connections.ts';
import { crashPoint } from './process/crash-point.ts';
import { descriptors } from './process/descriptors.ts';
import { disk } from './storage/disk.ts';
import { files } from './storage/files.ts';
import { leaderHunt } from './scenarios/hunt.ts';
import { kill } from './process/kill.ts';
import { maintenance } from './maintenance/maintenance.ts';
import { membership } from './membership/membership.ts';
import { memory } from './process/memory.ts';
import { packets } from './network/packets.ts';
import { partition } from './network/partition.ts';
import { pause } from './process/pause.ts';
import { power } from './process/power.ts';
import { processor } from './process/processor.ts';
import { restartStorm } from './process/restart-storm.ts';
import { scenario } from './scenarios/scenario.ts';
import { slowLink } from './network/slow-link.ts';
import { slowNode } from './process/slow-node.ts';

export {
  bitFlip,
  clients,
  clock,
  connections,
  crashPoint,
  descriptors,
  disk,
  files,
  kill,
  leaderHunt,
  maintenance,
  membership,
  memory,
  offline,
  outage,
  packets,
  partition,
  pause,
  power,
  processor,
  restartStorm,
  scenario,
  slowLink,
  slowNode,
  statements,
  steps,
  terminate,
};

// One line each, so that adding one changes one line.
/** All built-in fault types, in the order in which `splitbrain list` shows them. */
// prettier-ignore
export const faults: readonly FaultFamily[] = [
  partition,
  kill,
  pause,
  slowLink,
  packets,
  connections,
  clients,
  clock,
  disk,
  bitFlip,
  files,
  slowNode,
  processor,
  descriptors,
  memory,
  power,
  crashPoint,
  restartStorm,
  leaderHunt,
  scenario,
  membership,
  terminate,
  statements,
  steps,
  outage,
  offline,
  maintenance,
];
