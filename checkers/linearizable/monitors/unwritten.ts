/**
 * Finds a read of a value that no operation wrote and that the register did not start with. No linearization can
 * explain such a read, but a search would find that out only after trying every order. This monitor decides only that.
 */
import { canonical, ownField, type Json, type JsonObject } from '../../../harness/base/json.ts';
import type { ModelOperation } from '../../models/operation.ts';
import type { Calls } from '../calls.ts';
import { inapplicable, type Monitor, type MonitorVerdict } from './monitor.ts';

export interface RegisterStep {
  readonly kind: 'read' | 'write';
  readonly register: string;
  readonly value: Json;
}

/** A monitor for models whose state is an object of registers; `stepsOf` returns the steps of an operation. */
export function unwrittenMonitor(stepsOf: (operation: ModelOperation) => readonly RegisterStep[]): Monitor {
  return {
    name: 'unwritten-values',
    check: (calls, initial) => decide(calls, initial as JsonObject, stepsOf),
  };
}

function decide(
  calls: Calls,
  initial: JsonObject,
  stepsOf: (operation: ModelOperation) => readonly RegisterStep[],
): MonitorVerdict {
  const steps = calls.operations().map(stepsOf);
  const nameOf = ({ register, value }: RegisterStep): string => `${canonical(register)} ${canonical(value)}`;
  const written = new Set(steps.flat().flatMap((step) => (step.kind === 'write' ? [nameOf(step)] : [])));
  for (const [call, callSteps] of steps.entries()) {
    if (calls.hasCrashed(call)) continue;
    for (const step of callSteps) {
      const { kind, register, value } = step;
      if (kind === 'write' || written.has(nameOf(step))) continue;
      if (canonical(ownField(initial, register) ?? null) === canonical(value)) continue;
      const reason = `${register} was never ${canonical(value)}: no operation wrote it`;
      return { valid: false, conflict: [call], reason };
    }
  }
  return inapplicable('every value that was read was written');
}
