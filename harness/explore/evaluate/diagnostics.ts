/** The tools for examining a simulated run that differ between node programs and external systems. */
import type { Testbed } from '../../run/testbed.ts';
import type { EventLog } from './events.ts';
import { type EventLogOptions, ExternalEventLog } from './external-events.ts';
import { createExternalFuture, createProgramFuture } from './future.ts';
import { ProgramEventLog } from './program-events.ts';

interface Diagnostics {
  readonly createLog: (options: EventLogOptions) => EventLog;
  readonly createFuture: typeof createProgramFuture;
  /** Whether the futures only stall connections for a while, and never lose an event. */
  readonly hasOnlyStalls: boolean;
  readonly nondeterminismAdvice: readonly string[];
}

const FOR_NODE_PROGRAMS: Diagnostics = {
  createLog: () => new ProgramEventLog(),
  createFuture: createProgramFuture,
  hasOnlyStalls: false,
  nondeterminismAdvice: [
    'Nodes get time and randomness from the simulator, so look for state that outlives a run: a module-level variable',
    'in the client or the workload, a global variable, or state inside a package that the first run changed.',
    'Create such state inside start(), client() or generator(). Other possible causes are the order of a shared Map',
    'or Set, a value read from the environment (memory, CPU, process), and a promise that is resolved by',
    'real I/O or a real timer.',
  ],
};

const FOR_EXTERNAL_SYSTEMS: Diagnostics = {
  createLog: (options) => new ExternalEventLog(options),
  createFuture: createExternalFuture,
  hasOnlyStalls: true,
  nondeterminismAdvice: [
    '"harness>harness" is the hop between a database and its proxy, or a query of the harness itself.',
    'Each start of an instance gets its own modules, globals, time and randomness. Each run gets fresh databases.',
    "So look for state outside them: data kept on one of Node's own objects, a real file that changes between runs,",
    'or a module-level variable that a workload, an invariant, `setup` or `env` uses. A query can also read the real',
    "machine, as PostgreSQL's file functions do.",
  ],
};

export function findDiagnostics({ target }: Testbed): Diagnostics {
  return target.system === undefined ? FOR_NODE_PROGRAMS : FOR_EXTERNAL_SYSTEMS;
}
