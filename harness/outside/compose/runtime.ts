/**
 * The runtime of a compose file: its services run in pods, under their own names. splitbrain reads the file itself,
 * because the Compose plugin may be missing, and because each container must join the network of its pod.
 */
import { resolve } from 'node:path';
import type { Runtime } from '../../cluster/cluster.ts';
import { podsRuntime } from '../pods/runtime.ts';
import type { Compose } from '../system.ts';
import { translate } from './translate.ts';

export function composeRuntime(system: Compose & { readonly file: string }, base: string): Runtime {
  const { warnings, ...spec } = translate(resolve(base, system.file), system);
  const runtime = podsRuntime(spec, system);
  return {
    ...runtime,
    nodes: spec.nodes,
    create(plan) {
      for (const warning of warnings) plan.progress(warning);
      return runtime.create(plan);
    },
  };
}
