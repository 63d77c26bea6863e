/** Runs in a thread of `splitbrain check` (jobs.ts): takes one file or run at a time, checks it and answers. */
import type { Progress } from '../../../checkers/index.ts';
import { messageOf, UsageError } from '../../base/errors.ts';
import { OUT_OF_MEMORY, tellsOfMemory } from '../../base/threads/memory.ts';
import { insideThread } from '../../base/threads/thread.ts';
import type { Rechecked } from '../common/recheck.ts';
import type { CheckJob } from './files.ts';
import type { CheckOptions, ReadFile } from './property.ts';
import { checkFile, type Checked } from './properties.ts';

export type CheckOrder = Pick<CheckJob, 'path' | 'kind'>;

/** The thread's messages about its file. `checked`, `refused` and `failed` each end the work on that file. */
export type CheckMessage =
  | { readonly kind: 'read'; readonly file: ReadFile }
  | { readonly kind: 'progress'; readonly progress: Progress }
  | { readonly kind: 'checked'; readonly checked: Checked | Rechecked }
  | { readonly kind: 'refused' | 'failed'; readonly message: string };

const thread = insideThread<CheckOptions, CheckOrder, CheckMessage>();

async function check({ path, kind }: CheckOrder): Promise<CheckMessage> {
  try {
    if (kind === 'run') {
      const { recheck } = await import('../common/recheck.ts');
      return { kind: 'checked', checked: await recheck(path, thread.data.timeoutMs) };
    }
    const checked = await checkFile(path, thread.data, {
      onRead: (file) => thread.post({ kind: 'read', file }),
      onProgress: (progress) => thread.post({ kind: 'progress', progress }),
    });
    return { kind: 'checked', checked };
  } catch (error) {
    if (tellsOfMemory(error)) return { kind: 'failed', message: OUT_OF_MEMORY };
    return { kind: error instanceof UsageError ? 'refused' : 'failed', message: messageOf(error) };
  }
}

async function answer(order: CheckOrder): Promise<void> {
  const message = await check(order);
  // The thread is ended from outside, and would never save what it has compiled.
  process.getBuiltinModule('node:module').flushCompileCache();
  thread.post(message);
}

thread.listen((order) => void answer(order));
