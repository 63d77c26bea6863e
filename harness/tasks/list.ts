/** Collects every name that the command line accepts. */
import * as stock from '../../targets/workloads/index.ts';
import * as registry from '../stock/registry.ts';
import { models } from '../../checkers/models/index.ts';
import { loadTarget } from '../run/target/load-target.ts';

interface Entry {
  readonly name: string;
  readonly summary: string;
  /** The operations of a workload or model by name, with their arguments and results, or the kinds of a fault. */
  readonly operations?: Readonly<Record<string, string>>;
}

export interface Section {
  readonly title: string;
  readonly option: string;
  readonly entries: readonly Entry[];
}

export async function listSections(): Promise<Section[]> {
  const targets = await Promise.all(Object.values(registry.targets).map((url) => loadTarget(url)));
  const variants = targets.flatMap((target) =>
    Object.entries(target.variants ?? {}).map(([name, { mistake = '' }]) => ({
      name: `${target.name} ${name}`,
      summary: mistake,
    })),
  );
  // Some workloads need the client of one target, so only that target lists them.
  const workloads = Map.groupBy(
    [stock, ...targets].flatMap((source) => source.workloads),
    ({ name }) => name,
  );
  const faults = registry.faults.map(({ name, summary, kinds }) => ({
    name,
    summary: `${summary} (kinds: ${Object.keys(kinds).join(', ')})`,
    operations: kinds,
  }));
  return [
    { title: 'Targets', option: 'splitbrain test <target>', entries: targets },
    { title: 'Broken variants', option: '--variant', entries: variants },
    { title: 'Workloads', option: '--workload', entries: [...workloads.values()].map(([first]) => first) },
    { title: 'Faults', option: '--nemesis', entries: faults },
    { title: 'Runtimes', option: '--runtime', entries: registry.runtimes },
    { title: 'Models', option: 'splitbrain check --model', entries: Object.values(models) },
    {
      title: 'Reports',
      option: 'splitbrain report --format',
      entries: registry.reporters.map(({ name, file }) => ({ name, summary: file })),
    },
  ];
}
