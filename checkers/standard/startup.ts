/**
 * A start that fails only sometimes, as when instances race in their migrations. The harness records it only after it
 * has seen that the system can start (harness/run/start.ts).
 */
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { messageTemplate } from '../../harness/history/failure-name.ts';
import { STARTUP, type StartFailure, findFailedStart } from '../../harness/history/external/startup.ts';

function explain(
  { node, message, exit, troubles }: StartFailure,
  time: number,
): Problem & { sentence: string } {
  const cause = exit && (exit.message?.split('\n', 1)[0] ?? exit.ending);
  const what = cause === undefined ? 'never got ready' : 'exited while it started';
  const sentence = `${node} ${what}, although it starts alone or in other runs`;
  return {
    title: `${node} did not start`,
    kind: cause === undefined ? 'not ready' : 'exited',
    ...(cause !== undefined && { origin: messageTemplate(cause) }),
    sentence: cause === undefined ? `${sentence}.` : `${sentence}: ${cause.replace(/\.?$/, '.')}`,
    explanation: `${troubles === undefined ? 'With no fault active' : `After ${troubles.join(' and ')}`}, ${message}`,
    ...(exit?.stack !== undefined && { stack: exit.stack }),
    window: [0, time],
    nodes: [node],
  };
}

/** Fails if a node did not start. It applies only to such runs. */
export const startup: Checker = {
  name: STARTUP,
  prefixClosed: true,
  applies: (history) => findFailedStart(history) !== undefined,
  check(history) {
    const failed = findFailedStart(history);
    const problem = failed && explain(failed.value, failed.time);
    return {
      valid: problem === undefined,
      summary: problem?.sentence ?? 'All nodes started.',
      problems: problem === undefined ? [] : [problem],
      examined: { judged: 1, what: 'starts' },
    };
  },
};
