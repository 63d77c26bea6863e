/**
 * A node program that throws logs its crash, which fails the run. One that calls `process.exit()`, aborts or fills its
 * heap logs nothing, and a restart by the harness would hide that it was ever down. So the runtime logs it.
 */
import { DIED_AT_MOMENT, DYING_OF_FAULT } from '../node/fault-state.ts';

export const SILENT_EXIT = 'exited-by-itself';

/** The events with which a node explains its own end (harness/node/main.ts). */
const LAST_EVENTS = ['crashed', 'port-taken', 'died-at-fail-point', DIED_AT_MOMENT, DYING_OF_FAULT];

/**
 * The line to append to the log of a node that the harness did not kill. Empty if the log explains the exit.
 *
 * @param ending such as `exit code 1`
 */
export function silentExitLine(log: string, ending: string): string {
  const incarnation = log.slice(log.lastIndexOf('"event":"started"') + 1);
  if (LAST_EVENTS.some((event) => incarnation.includes(`"event":"${event}"`))) return '';
  const message = `it ended with ${ending}, and the harness restarted it`;
  return `\n${JSON.stringify({ time: Date.now(), level: 'error', event: SILENT_EXIT, message })}\n`;
}
