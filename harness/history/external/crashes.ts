/**
 * The crashes of an application's instances in a history. A crash is one finding, so other checks leave out the errors
 * that clients get until the instance serves again.
 */
import { type History, type Operation, isClient, pairCalls } from '../operation.ts';
import { EXITED, UNCAUGHT } from './background.ts';

/** A client may see its connection break before the harness reads the instance's last output. */
const REPORT_DELAY_NS = 500e6;

export function isCrash({ f }: Pick<Operation, 'f'>): boolean {
  return f === UNCAUGHT || f === EXITED;
}

/** The check that fails because of such an event. */
export function findCrashChecker(f: string): string {
  return f === UNCAUGHT ? UNCAUGHT : 'log-patterns';
}

/** Returns a function that tells whether a crash of its node explains an unsuccessful completion. */
export function explainByCrashes(history: History): (completion: Operation) => boolean {
  const crashes = history.filter((entry) => !isClient(entry) && isCrash(entry) && entry.node !== undefined);
  const served =
    crashes.length === 0 ? [] : pairCalls(history).filter((call) => call.completion?.type === 'ok');
  const outages = crashes.map(({ node, time }) => {
    const next = served.find(({ invoke, completion }) => invoke.time > time && completion?.node === node);
    return { node, from: time - REPORT_DELAY_NS, to: next?.invoke.time ?? Infinity };
  });
  return ({ type, node, time }) =>
    type !== 'ok' &&
    outages.some((outage) => outage.node === node && outage.from <= time && time <= outage.to);
}
