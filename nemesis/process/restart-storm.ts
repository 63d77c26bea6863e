/**
 * Kills nodes again before they have recovered, as in a crash loop. Work that a program does once at each start is
 * repeated many times, and often interrupted.
 */
import { z } from 'zod';
import { AIMED_KINDS, drawNodes, NODES } from '../common/aim.ts';
import { defineNodeFamily, inState } from '../common/family.ts';
import { FLAP_CYCLES, drawFlapCycles } from '../common/flapping.ts';
import { ALIVE } from '../common/outage.ts';
import { RestartRounds } from './restart-rounds.ts';

export const restartStorm = defineNodeFamily({
  name: 'restart-storm',
  summary: 'repeatedly kills and restarts nodes',
  ...AIMED_KINDS,
  needs: ['kill'],
  parameters: z.strictObject({ nodes: NODES, beats: FLAP_CYCLES }),
  draw: (kind, nodes, random) => ({ nodes: drawNodes(kind, nodes, random), beats: drawFlapCycles(random) }),
  states: ALIVE,

  strike(nodes, { parameters: { beats } }, ledger) {
    const rounds = new RestartRounds({ groups: [nodes], beats }, ledger);
    return rounds.toFault(inState(nodes, 'killed and restarted, again and again', { stops: true }));
  },
});
