/**
 * The turns of a search of an application. application-turns.ts goes through one of these lists, seed by seed.
 *
 * The turns differ because faults hide each other's bugs. For example, a lease expires seconds after its holder was
 * killed, and a slow leak drains a connection pool only if nothing restarts the instance. A real run costs its length,
 * and a simulated run costs its requests. So the simulator begins with runs of a few seconds, whose failures are also
 * quick to shrink, and most of its long runs have few requests.
 */
import type { LogRange } from '../../base/random.ts';
import { type FaultFamily, requiredAbilities, splitKind } from '../../cluster/fault.ts';
import { MILD_FAULTS } from '../../history/external/background.ts';
import { classifyFault } from '../../run/script/stretches.ts';

type FaultSelection = (family: FaultFamily, kind: string, kindIndex: number) => boolean;

const isOneOf =
  (names: readonly string[]): FaultSelection =>
  ({ name }, kind) =>
    names.includes(`${name}:${splitKind(kind).kind}`);

const anyFault: FaultSelection = () => true;
/** A fault is *long* if its family declares `lastsMs`, as an outage of a database does. It takes half of a run. */
const shortFaults: FaultSelection = ({ lastsMs }) => lastsMs === undefined;
/** The first kind of a long family is its most common. */
const shortAndCommonLong: FaultSelection = ({ lastsMs }, _, index) => lastsMs === undefined || index === 0;
/** The faults that only slow an instance down, such as delays of statements. */
const delays = isOneOf(MILD_FAULTS);
const connections: FaultSelection = (family, kind) => classifyFault(family, kind) === 'ofConnections';
const brokenConnections: FaultSelection = (...fault) => connections(...fault) && !delays(...fault);
/** Pauses of one node at a time, so that a lease expires while its holder is paused and the others go on. */
const pauses = isOneOf(['pause:one', 'steps:pause']);
const restarts: FaultSelection = (family, kind) =>
  requiredAbilities(family, kind).some((ability) => ability === 'kill' || ability === 'terminate');
const shortRestarts: FaultSelection = (...fault) => shortFaults(...fault) && restarts(...fault);
const noRestarts: FaultSelection = (...fault) => !restarts(...fault);

export interface ApplicationTurn {
  readonly faults: FaultSelection;
  /** Whether the run has a single kind of these faults, again and again, so that a leak shows. */
  readonly repeatsOneKind?: boolean;
  /** The share of the run before its first fault. An error in that time cannot be blamed on a fault. Default: 0. */
  readonly faultFreeShare?: number;
  /** While the instances start, statements are `delayed`, or connections are `broken` too. Default: neither. */
  readonly start?: 'delayed' | 'broken';
  readonly isFullSpeed?: boolean;
  /** The length of the run. Default: the search's time limit, or a part of it if the turn omits the long faults. */
  readonly timeLimitMs?: number;
  readonly intervalMs?: LogRange;
  readonly rate?: LogRange;
}

type TurnLists = Readonly<Record<'real' | 'simulated', readonly ApplicationTurn[]>>;

const FREQUENT_FAULTS = { intervalMs: { low: 600, high: 1500 } };
const LIGHT_LOAD = { rate: { low: 8, high: 20 } };
const MINIMAL_LOAD = { rate: { low: 1, high: 3 } };
/** These faults last long: a fault breaks at most ten connections per second, and a leak must drain all pools. */
const LEAK_TEST = {
  faults: brokenConnections,
  repeatsOneKind: true,
  intervalMs: { low: 15_000, high: 15_000 },
} as const;
const SIMULATED_LEAK_TEST = { ...LEAK_TEST, rate: { low: 25, high: 35 } };
/** A run that is mainly about the start of the instances, and so ends a second later. */
const START_TEST = { faults: connections, timeLimitMs: 1000, ...FREQUENT_FAULTS } as const;

export const APPLICATION_TURNS: TurnLists = {
  real: [
    { faults: shortAndCommonLong },
    {
      faults: shortRestarts,
      timeLimitMs: 10_000,
      faultFreeShare: 0.7,
      isFullSpeed: true,
      start: 'delayed',
      ...FREQUENT_FAULTS,
    },
    { faults: shortRestarts },
    { ...LEAK_TEST, timeLimitMs: 18_000, start: 'broken' },
    { faults: anyFault },
    { faults: shortFaults, start: 'delayed' },
  ],
  simulated: [
    { faults: delays, timeLimitMs: 1000, ...FREQUENT_FAULTS },
    { faults: connections, timeLimitMs: 2000, ...FREQUENT_FAULTS },
    { faults: shortAndCommonLong, ...LIGHT_LOAD },
    { faults: connections, timeLimitMs: 4000, ...FREQUENT_FAULTS },
    { faults: shortRestarts, ...LIGHT_LOAD },
    { faults: shortFaults, timeLimitMs: 4000, ...FREQUENT_FAULTS },
    { faults: anyFault, ...LIGHT_LOAD },
    { faults: connections, timeLimitMs: 2000, ...FREQUENT_FAULTS },
    { faults: anyFault, rate: { low: 20, high: 60 } },
    { ...START_TEST, start: 'delayed' },
    SIMULATED_LEAK_TEST,
    { ...START_TEST, start: 'broken' },
    {
      faults: connections,
      timeLimitMs: 20_000,
      faultFreeShare: 0.9,
      start: 'delayed',
      ...FREQUENT_FAULTS,
      ...LIGHT_LOAD,
    },
    SIMULATED_LEAK_TEST,
    { ...START_TEST, start: 'delayed' },
    {
      faults: pauses,
      timeLimitMs: 30_000,
      intervalMs: { low: 2500, high: 4000 },
      rate: { low: 6, high: 12 },
    },
  ],
};

/**
 * The turns for an application whose instances are *devices*, which keep their own data and synchronize it. Most of
 * these turns restart nothing: a restart may lose edits legitimately, and reconnects a device that has given up.
 */
export const DEVICE_TURNS: TurnLists = {
  real: [
    { faults: noRestarts, ...LIGHT_LOAD },
    { faults: anyFault, ...LIGHT_LOAD },
  ],
  simulated: [
    { faults: connections, timeLimitMs: 8000, ...LIGHT_LOAD },
    { faults: noRestarts, ...MINIMAL_LOAD },
    { faults: connections, timeLimitMs: 4000, ...FREQUENT_FAULTS, rate: { low: 30, high: 80 } },
    { faults: restarts, intervalMs: { low: 4000, high: 12_000 }, ...MINIMAL_LOAD },
    { faults: shortFaults, timeLimitMs: 15_000, ...LIGHT_LOAD },
    { faults: noRestarts, ...MINIMAL_LOAD },
  ],
};
