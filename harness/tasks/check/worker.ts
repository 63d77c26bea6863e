/** Runs in a thread of `splitbrain check` (jobs.ts): takes one file or run at a time, checks it and responds. */
import type { Progress } from '../../../checkers/index.ts';
import { messageOf } from '../../base/errors.ts';
import { insideThread } from '../../base/threads/thread.ts';
import type { CheckJob } from './files.ts';
import type { CheckOptions, ReadFile } from './property.ts';
import { runJob, type CheckOutcome } from './job.ts';

/** The thread's messages about its file. An outcome or `failed` ends the work on that file. */
export type CheckMessage =
  | { readonly kind: 'read'; readonly file: ReadFile }
  | { readonly kind: 'checked' }
  | { readonly kind: 'progress'; readonly progress: Progress }
  | { readonly kind: 'failed'; readonly message: string }
  | CheckOutcome;

const { data: options, post, listen } = insideThread<CheckOptions, CheckJob, CheckMessage>();

async function check(job: CheckJob): Promise<void> {
  const message = await runJob(job, options, {
    onRead: (file) => post({ kind: 'read', file }),
    onChecked: () => post({ kind: 'checked' }),
    onProgress: (progress) => post({ kind: 'progress', progress }),
  }).catch((error: unknown): CheckMessage => ({ kind: 'failed', message: messageOf(error) }));
  // The thread is ended from outside, and would never save what it has compiled.
  process.getBuiltinModule('node:module').flushCompileCache();
  post(message);
}

listen((job) => void check(job));
