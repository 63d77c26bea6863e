/** Tests the causes of a diagnosis by replays. It takes faults away by rules of its own, and not by the product's. */
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { faultSpans } from '../../../harness/history/faults.ts';
import type { Testbed } from '../../../harness/run/testbed.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import type { NodeEvent } from '../../../harness/store/diagnosis.ts';
import type { Diagnosis } from '../../../harness/store/results.ts';

/** What the diagnosis says of this small run, and replays contradict. */
export async function untruths(
  { checker, needs, faults }: Diagnosis,
  scenario: Scenario,
  testbed: Testbed,
): Promise<string[]> {
  const fails = async (changed: Scenario): Promise<boolean> => {
    const { checks } = await judge(await simulate(changed, testbed), testbed, 60_000);
    return checks.some((check) => check.checker === checker && check.valid === false);
  };
  if (!(await fails(scenario))) return ['the small run does not fail'];
  if (needs === undefined) return [];
  const spans = faultSpans((await simulate(scenario, testbed)).history);
  const { loss, duplicates, delays, late = [] } = scenario.settings;
  if (needs.length === 0 && spans.length + loss + duplicates + delays.length + late.length > 0)
    return ['the small run has a fault'];
  const withoutFault = (place: number): Scenario =>
    faults[place].family === 'progress'
      ? { ...scenario, progressLimitMs: 0 }
      : { ...scenario, faults: scenario.faults.filter(({ id }) => id !== spans[place].id) };
  const found: string[] = [];
  for (const need of needs) {
    if (await fails('fault' in need ? withoutFault(need.fault) : withoutTrouble(scenario, need.words)))
      found.push(`it also fails without: ${'fault' in need ? faults[need.fault].description : need.words}`);
  }
  return found;
}

/** Words that it does not know remove nothing, so the run still fails. */
function withoutTrouble({ settings, habits, ...rest }: Scenario, words: string): Scenario {
  const { impatience: _impatience, ...patient } = habits ?? { untilMs: 0 };
  const changes: Record<string, Partial<Scenario['settings']>> = {
    lost: { loss: 0 },
    messages: { duplicates: 0 },
    delayed: { delays: [] },
    late: {
      late: (settings.late ?? []).filter(
        ({ types }) => Array.isArray(types) && !words.endsWith(`: ${types.join(', ')}`),
      ),
    },
  };
  return {
    ...rest,
    settings: { ...settings, ...changes[words.split(' ')[0]] },
    ...(habits && { habits: words.startsWith('clients') ? patient : habits }),
  };
}

/** Whether a function of a broken variant ran in the event. */
export function runsMistake({ code }: NodeEvent): boolean {
  return code.some(({ file }) => file.includes('/broken/'));
}
