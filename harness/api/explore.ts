/** The package's entry `splitbrain/explore`: simulated clusters in a project's own tests. */
// First, because fast-check fails on an old Node without saying why.
import '../base/node-version.ts';

/** The package fast-check, in the version that `clusterProperty` needs. */
export * as fc from 'fast-check';
export type { Failure } from '../explore/evaluate/evaluate.ts';
export { assertMended } from './mended.ts';
export { clusterProperty } from './property.ts';
export type { ClusterPropertyOptions } from './property.ts';
export type { Scenario } from '../repro/run/scenario.ts';
