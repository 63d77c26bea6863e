/** Well-known outages, such as a rolling restart. Each kind of this family is one scenario, so they never overlap. */
import { defineFamily, mapValues } from '../common/family.ts';
import { datacentreLoss, flappingLink, grayFailure, leaderHunt, powerCut } from './compound.ts';
import { leadersInTurn } from './leaders-in-turn.ts';
import { rollingRestart, rollingUpgrade } from './rolling.ts';
import type { ScenarioKind } from './scenario-kind.ts';
import { splitVoteStorm } from './split-vote-storm.ts';

const SCENARIOS: Readonly<Record<string, ScenarioKind>> = {
  'rolling-restart': rollingRestart,
  'datacentre-loss': datacentreLoss,
  'gray-failure': grayFailure,
  'flapping-link': flappingLink,
  'power-cut': powerCut,
  'leader-hunt': leaderHunt,
  'split-vote-storm': splitVoteStorm,
  'leaders-in-turn': leadersInTurn,
  'rolling-upgrade': rollingUpgrade,
};

/** `rolling-upgrade=next`: an upgrade to the version `next`. */
const UPGRADE_TO = /^(rolling-upgrade)=([A-Za-z0-9._-]+)$/;

const findScenario = (kind: string): ScenarioKind => SCENARIOS[kind.replace(UPGRADE_TO, '$1')];

export const scenario = defineFamily({
  name: 'scenario',
  summary:
    'runs a predefined sequence of faults, such as a rolling restart, a rolling upgrade or a data centre outage',
  kinds: mapValues(SCENARIOS, ({ summary }) => summary),
  explicit: {
    form: 'rolling-upgrade=VARIANT (upgrades to that variant of the target)',
    problem: (text) =>
      UPGRADE_TO.test(text)
        ? undefined
        : `there is no scenario "${text}"; run \`splitbrain faults\` to list the scenarios`,
    needs: rollingUpgrade.needs,
  },
  needs: mapValues(SCENARIOS, ({ needs }) => needs),
  withPeers: ['datacentre-loss'],
  // For datacentre-loss, which also cuts clients off.
  uses: ['client-proxy'],
  // The probe uses up the first election, and few rounds get their timing right, so this needs many rounds in a row.
  takesMs: { 'leaders-in-turn': Infinity },
  parameters: (kind) => findScenario(kind).parameters,
  draw: (kind, nodes, random) => findScenario(kind).draw(nodes, random, UPGRADE_TO.exec(kind)?.[2]),
  aim: ({ kind, parameters }, ledger) => findScenario(kind).begin(parameters, ledger),
});
