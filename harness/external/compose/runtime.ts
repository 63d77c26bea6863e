/**
 * The runtime of a compose file: its services run in pods, under their own names. splitbrain reads the file itself,
 * even where the Compose plugin is installed: a file then gives the same run on every machine, and errors
 * name its lines.
 */
import { resolve } from 'node:path';
import type { Runtime } from '../../cluster/cluster.ts';
import { podsRuntime } from '../pods/runtime.ts';
import type { Compose } from '../system.ts';
import { translate } from './translate.ts';

export function composeRuntime(system: Compose & { readonly file: string }, base: string): Runtime {
  const { warnings, subnet, variables, ...spec } = translate(resolve(base, system.file), system);
  const runtime = podsRuntime(spec, system, { subnet });
  return {
    ...runtime,
    nodes: spec.nodes,
    variables,
    create(plan) {
      for (const warning of warnings) plan.progress(warning);
      return runtime.create(plan);
    },
  };
}
