/**
 * Sync engines and messaging, with the instances of an application as devices. In both workloads, devices write unique
 * numbers and list what they have. Reads during the run show which writes have left their device, so that a later
 * restart does not excuse their loss.
 */
import { convergenceRules, ownEditRules } from '../../../checkers/devices/convergence.ts';
import { type DeviceRules, deviceChecker, isSettled } from '../../../checkers/devices/checker.ts';
import { pubSubRules } from '../../../checkers/devices/pub-sub.ts';
import { UsageError } from '../../../harness/base/errors.ts';
import { type Generator, fromFunction, op, repeat, weightedMix } from '../../../harness/generator/index.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import type { Workload } from '../../../harness/run/target/workload.ts';
import { requireOptions } from '../messages/common.ts';
import { randomOperations, requireArbitraries } from './random-operations.ts';

/** The options that `convergence.with()` and `pubSub.with()` share. */
export interface DeviceOptions {
  /**
   * Set to true if a device loses nothing when it restarts. By default, a device may lose its own writes that no other
   * device has seen yet. In the workload `pubSub`, the default also lets a device miss the messages that are sent while
   * the device is down.
   */
  readonly survivesRestart?: boolean;
  /** Set to true if a server loses nothing when it restarts. The default faults then include restarts of servers. */
  readonly survivesServerRestart?: boolean;
  /** How long the devices may take to catch up after the faults, in milliseconds. Default: 240,000. */
  readonly settleMs?: number;
  /**
   * How long the run waits for late duplicates after the devices have caught up, in milliseconds. Default: 100,000 in
   * the simulator, and otherwise 30,000.
   */
  readonly watchMs?: number;
}

/** The options of `convergence.with()`. */
export interface ConvergenceOptions extends DeviceOptions {
  /**
   * Your own operations in place of `add`, each with a fast-check arbitrary for its value. `read` may then return any
   * JSON, and the checker tests only that the devices agree.
   */
  readonly edits?: Readonly<Record<string, { generate(...given: never[]): unknown }>>;
}

/** The options of `pubSub.with()`. */
export interface PubSubOptions extends DeviceOptions {
  /** How often each device receives an acknowledged message. Default: `exactly-once`. */
  readonly delivery?: 'at-least-once' | 'at-most-once' | 'exactly-once';
  /**
   * With `per-publisher` (default), the messages of one device must arrive in the order in which it published them.
   * With `total`, all devices must also receive all messages in the same order.
   */
  readonly order?: 'none' | 'per-publisher' | 'total';
}

/** A back-off that doubles, as PouchDB's does, can last as long as the faults before it. TCP's lasts up to 120 s. */
const SETTLE_MS = 240_000;
/** The rate is low because a run lasts minutes, and each read returns everything that was written. */
const RATE = 3;
const WRITES_PER_READ = 4;
const DEVICE_OPTIONS = {
  survivesRestart: [true, false],
  survivesServerRestart: [true, false],
  settleMs: 'ms',
  watchMs: 'ms',
} as const;

const CONVERGENCE_OPERATIONS = {
  add: { does: "{ value } adds the number to the device's state", value: is.number },
  read: { does: "returns the numbers in the device's state", returns: is.list(is.number) },
};
const PUB_SUB_OPERATIONS = {
  publish: { does: '{ value } sends the number to all devices', value: is.number },
  received: {
    does: 'returns the numbers that the device has received, in order',
    returns: is.list(is.number),
  },
};

const numberedWrites = (f: string) => (): Generator => fromFunction((index) => ({ f, value: index + 1 }));

function createParts(
  rules: DeviceRules,
  writes: Workload['generator'],
  { settleMs = SETTLE_MS, watchMs, survivesRestart = false, survivesServerRestart = false }: DeviceOptions,
): Pick<Workload, 'rate' | 'generator' | 'background'> {
  const { read } = rules;
  return {
    rate: RATE,
    generator: (options) => weightedMix([WRITES_PER_READ, writes(options)], [1, repeat(op(read))]),
    background: {
      devices: {
        read,
        settleMs,
        watchMs,
        survives: { device: survivesRestart, server: survivesServerRestart },
        isSettled: (history) => isSettled(rules, history),
      },
    },
  };
}

function createConvergence(
  options: DeviceOptions & { readonly edits?: never },
): TypedWorkload<'convergence', typeof CONVERGENCE_OPERATIONS, 'devices-converge'>;
function createConvergence(options: ConvergenceOptions): Workload;
function createConvergence(options: ConvergenceOptions): Workload {
  requireOptions('convergence', options, { ...DEVICE_OPTIONS, edits: 'any' });
  const { edits, survivesRestart = false } = options;
  const rules = edits === undefined ? convergenceRules(survivesRestart) : ownEditRules;
  const shared = {
    name: 'convergence',
    summary: 'edit data on devices that go offline; all devices must end with the same state',
    checkers: [deviceChecker('devices-converge', rules)],
  };
  if (edits === undefined)
    return defineWorkload({
      ...shared,
      operations: CONVERGENCE_OPERATIONS,
      ...createParts(rules, numberedWrites('add'), options),
    });
  const where = 'options of the workload convergence: edits';
  requireArbitraries(where, edits);
  if (rules.read in edits)
    throw new UsageError(`${where}: ${rules.read}: this name is taken; choose another one`);
  const customEdits = randomOperations(edits);
  return {
    ...shared,
    operations: { ...customEdits.operations, read: "returns the device's state as JSON" },
    ...createParts(rules, (given) => customEdits.generator(given), options),
  };
}

function createPubSub(
  options: PubSubOptions,
): TypedWorkload<'pub-sub', typeof PUB_SUB_OPERATIONS, 'pub-sub'> {
  requireOptions('pub-sub', options, {
    ...DEVICE_OPTIONS,
    delivery: ['at-least-once', 'at-most-once', 'exactly-once'],
    order: ['none', 'per-publisher', 'total'],
  });
  const { delivery = 'exactly-once', order = 'per-publisher', survivesRestart = false } = options;
  const rules = pubSubRules({ delivery, order, survivesRestart });
  return defineWorkload({
    name: 'pub-sub',
    summary: `publish on devices that go offline; each device must get every message ${delivery.replaceAll('-', ' ')}`,
    operations: PUB_SUB_OPERATIONS,
    ...createParts(rules, numberedWrites('publish'), options),
    checkers: [deviceChecker('pub-sub', rules)],
  });
}

/**
 * A workload for a sync engine whose devices are the instances of an application. After the faults, all must have the
 * same state, with each acknowledged edit once. `start` must return `add` and `read`.
 *
 * @example convergence.with({ survivesRestart: true })
 */
export const convergence = { ...createConvergence({}), with: createConvergence };

/**
 * A workload for messaging between devices, which are the instances of an application. `start` must subscribe, and
 * then return `publish` and `received`.
 *
 * @example pubSub.with({ delivery: 'at-least-once', order: 'none' })
 */
export const pubSub = { ...createPubSub({}), with: createPubSub };
