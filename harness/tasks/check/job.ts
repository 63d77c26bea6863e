/** Checks one file or run in the calling thread. The outcome is plain data, so a worker can send it. */
import { UsageError } from '../../base/errors.ts';
import { OUT_OF_MEMORY, isOutOfMemory } from '../../base/threads/memory.ts';
import { STANDARD_INPUT } from '../../history/formats/input.ts';
import type { Rechecked } from '../common/recheck.ts';
import type { CheckJob } from './files.ts';
import type { CheckListener, CheckOptions } from './property.ts';
import { checkFile, type Checked } from './check-file.ts';

/** The result of a job. `error`: the user must fix something before the job can run. */
export type CheckOutcome =
  | { readonly kind: 'history'; readonly checked: Checked; readonly report?: string }
  | { readonly kind: 'run'; readonly rechecked: Rechecked; readonly text: string }
  /** The check ran out of memory, so its verdict is unknown. */
  | { readonly kind: 'ended'; readonly path: string; readonly summary: string }
  | { readonly kind: 'error'; readonly path: string; readonly message: string };

/** Rejects only for a failure of the harness. */
export async function runJob(
  { path, kind }: CheckJob,
  options: CheckOptions,
  listener: CheckListener,
): Promise<CheckOutcome> {
  try {
    if (kind === 'history') {
      const { shown, ...checked } = await checkFile(path, options, listener);
      if (shown === undefined || options.report === undefined) return { kind, checked };
      listener.onChecked?.();
      const { writePage } = await import('./page/page.ts');
      await writePage(options.report, checked, shown);
      return { kind, checked, report: options.report };
    }
    // This loads the whole harness, which takes longer than most checks of a file.
    const { recheck, renderRechecked } = await import('../common/recheck.ts');
    const rechecked = await recheck(path, options.timeoutMs);
    return { kind, rechecked, text: renderRechecked(rechecked) };
  } catch (error) {
    return errorToOutcome(path, error);
  }
}

/** Throws the error again if it is a failure of the harness. */
export function errorToOutcome(path: string, error: unknown): CheckOutcome {
  if (isOutOfMemory(error))
    return { kind: 'ended', path, summary: `The check ended early: ${OUT_OF_MEMORY}.` };
  if (!(error instanceof UsageError)) throw error;
  // The errors of a model do not name the file.
  const hasPath = path === STANDARD_INPUT || error.message.includes(path);
  return { kind: 'error', path, message: hasPath ? error.message : `${path}: ${error.message}` };
}
