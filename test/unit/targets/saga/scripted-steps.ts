/** An orchestrator with one kind of step, which logs its calls. The input has a word for each attempt that fails. */
import { Refusal, type NodeProgram } from '../../../../harness/node/program.ts';
import { sagaNode } from '../../../../targets/saga/program.ts';

const BEHAVIOURS = {
  throw: () => Promise.reject(new Error('connection reset')),
  refuse: () => Promise.reject(new Refusal('sold out')),
  hang: () => new Promise(() => undefined),
  date: () => new Date(0),
  huge: () => 'x'.repeat(20_000),
};

export const node: NodeProgram = {
  start(context) {
    const attempts = new Map<string, number>();
    const behave = (call: string, script: string, signal: AbortSignal): unknown => {
      context.log.info('called', { call });
      signal.addEventListener(
        'abort',
        () => call.startsWith('run') && context.log.info('called', { call: 'aborted' }),
      );
      attempts.set(call, (attempts.get(call) ?? -1) + 1);
      return BEHAVIOURS[script.split(' ')[attempts.get(call)]]?.();
    };
    return sagaNode({
      scripted: {
        timeoutMs: 1000,
        run: ({ run }, { key, results, signal }) =>
          behave(`run ${key}`, run, signal) ?? `after ${Object.keys(results).join()}`,
        compensate: ({ compensate }, result, { key, why, signal }) =>
          behave(`undo ${key}: ${String(result)}, ${why}`, compensate, signal),
      },
    }).start(context);
  },
};
