/**
 * Builds a fault family from the schema of its parameters. The schema gives the type that `draw` returns and `aim`
 * receives, and validates users' schedules and repros. Validation never changes parameters, not even their order.
 */
import { z } from 'zod';
import type { Ability } from '../../harness/cluster/abilities.ts';
import type { NodeState } from '../../harness/cluster/cluster.ts';
import {
  type Fault,
  type FaultFamily,
  type FaultLedger,
  type FaultPlan,
  requiredAbilities,
  type FaultEffect,
} from '../../harness/cluster/fault.ts';
import type { Json } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { resolveNodes } from './aim.ts';

interface Plan<P extends Json> extends FaultPlan {
  readonly parameters: P;
}

interface Declaration<P extends Json> extends Omit<FaultFamily, 'parametersProblem' | 'plan' | 'aim'> {
  readonly parameters: z.ZodType<P> | ((kind: string) => z.ZodType<P>);
  readonly draw: (kind: string, nodes: readonly NodeId[], random: Random, aim?: string) => P;
  readonly aim: (plan: Plan<P>, ledger: FaultLedger) => Promise<Fault | string>;
}

export function defineFamily<P extends Json>(declaration: Declaration<P>): FaultFamily {
  const { parameters: schema, draw, aim, ...family } = declaration;
  const parametersProblem = (kind: string, parameters: Json): string | undefined => {
    const kindSchema = typeof schema === 'function' ? schema(kind) : schema;
    const issue = kindSchema.safeParse(parameters, { reportInput: true }).error?.issues[0];
    if (issue === undefined) return undefined;
    const path = issue.path.map((part) => `.${String(part)}`).join('');
    return `${path}: ${issue.message}: ${JSON.stringify(issue.input)}`;
  };
  return {
    ...family,
    parametersProblem,
    plan: (kind, nodes, random, aimed) => ({
      family: family.name,
      kind,
      parameters: draw(kind, nodes, random, aimed),
    }),
    aim(plan, ledger) {
      const problem = parametersProblem(plan.kind, plan.parameters);
      if (problem !== undefined) return Promise.reject(new Error(`parameters${problem}`));
      const aimed = aim(plan as Plan<P>, ledger);
      // The empty effect keeps reports from guessing one from the description.
      return aimed.then((fault) => (typeof fault === 'string' ? fault : { effect: {}, ...fault }));
    },
  };
}

/** What a family needs for any kind that it does not list, such as one that a user spells out. */
export const listDefaultNeeds = (family: FaultFamily): readonly Ability[] => requiredAbilities(family, '');

/** Adds the kinds of `more` to a family. Each keeps its own parameters and needs. */
export function withKinds(family: FaultFamily, more: FaultFamily): FaultFamily {
  const owner = (kind: string): FaultFamily => (Object.hasOwn(more.kinds, kind) ? more : family);
  const kinds = { ...family.kinds, ...more.kinds };
  return {
    ...family,
    kinds,
    needs: Object.fromEntries(Object.keys(kinds).map((kind) => [kind, requiredAbilities(owner(kind), kind)])),
    ...(family.explicit && { explicit: { ...family.explicit, needs: listDefaultNeeds(family) } }),
    parametersProblem: (kind, parameters) => owner(kind).parametersProblem?.(kind, parameters),
    plan: (kind, ...rest) => owner(kind).plan(kind, ...rest),
    aim: (plan, ledger) => owner(plan.kind).aim(plan, ledger),
  };
}

export function inState(
  nodes: readonly NodeId[],
  state: string,
  effect: FaultEffect = {},
): Required<Pick<Fault, 'description' | 'nodes' | 'effect'>> {
  return { description: `${nodes.join(' ')} ${state}`, nodes, effect: { ...effect, state } };
}

/** State that the faults of one run share. It is created at its first use in that run. */
export function perRun<T>(create: () => T): (ledger: FaultLedger) => T {
  const states = new WeakMap<FaultLedger, T>();
  return (ledger) => states.getOrInsertComputed(ledger, create);
}

export type Range = readonly [least: number, most: number];

export function drawWhole(random: Random, [least, most]: Range): number {
  return Math.round(random.between(least, most));
}

/** A fraction with two digits, which is easy to read in a plan. */
export function drawShare(random: Random, [least, most]: Range): number {
  return Math.round(100 * random.between(least, most)) / 100;
}

export function percent(share: number): string {
  return `${Math.round(100 * share)}%`;
}

export function drawRounds<Phase extends string>(
  random: Random,
  count: number,
  phases: Record<Phase, Range>,
): Record<Phase, number>[] {
  return Array.from({ length: count }, () => mapValues(phases, (range) => drawWhole(random, range)));
}

export function roundsSchema<Phase extends string>(
  phases: Record<Phase, Range>,
): z.ZodType<Record<Phase, number>[]> {
  const round: z.ZodType = z.strictObject(mapValues(phases, () => z.number()));
  return z.array(round as z.ZodType<Record<Phase, number>>).min(1);
}

export function mapValues<K extends string, T, U>(record: Record<K, T>, map: (value: T) => U): Record<K, U> {
  const entries = Object.entries<T>(record).map(([key, value]) => [key, map(value)]);
  return Object.fromEntries(entries) as Record<K, U>;
}

/** Either the nodes alone, or the nodes among other parameters. Without `aim`, the kind says which nodes it strikes. */
type NodeParameters = readonly NodeId[] | { readonly nodes: readonly NodeId[]; readonly aim?: string };

interface NodeDeclaration<P extends Json & NodeParameters> extends Omit<Declaration<P>, 'aim'> {
  readonly states: readonly NodeState[];
  readonly strike: (nodes: readonly NodeId[], plan: Plan<P>, ledger: FaultLedger) => Fault | string;
}

/** Builds a family whose faults strike nodes. The kind says which nodes, unless the parameters have an `aim`. */
export function defineNodeFamily<P extends Json & NodeParameters>(
  declaration: NodeDeclaration<P>,
): FaultFamily {
  const { states, strike, ...family } = declaration;
  return defineFamily<P>({
    ...family,
    async aim(plan, ledger) {
      const parameters: NodeParameters = plan.parameters;
      const { aim = plan.kind, nodes: drawn } = 'nodes' in parameters ? parameters : { nodes: parameters };
      const nodes = await resolveNodes(aim, drawn, states, ledger);
      if (typeof nodes === 'string') return nodes;
      const fault = strike(nodes, plan, ledger);
      return typeof fault === 'string' ? fault : { ...fault, named: namedPlan(plan, fault.nodes) };
    },
  });
}

/** The plan with its nodes named, so that a replay strikes the same ones. */
export function namedPlan(
  { family, kind, parameters }: { family: string; kind: string; parameters: NodeParameters },
  nodes: readonly NodeId[],
): FaultPlan {
  const name = nodes.join('-');
  if (!('nodes' in parameters)) return { family, kind: name, parameters: nodes };
  if (!('aim' in parameters)) return { family, kind: name, parameters: { ...parameters, nodes } };
  return { family, kind, parameters: { ...parameters, aim: name, nodes } };
}
