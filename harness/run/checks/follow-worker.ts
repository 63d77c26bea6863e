/**
 * The entry point of the thread that checks a real run's history while it grows, so that `--fail-fast` can stop the run
 * at the first violation. follow-in-process.ts starts the thread, and defines its messages.
 *
 * The thread loads the checkers that its task names, and says `ready`. It then receives the history in batches, and
 * responds to each batch with `ready` or with the violation that it has `found`. A checker is fed in one of two ways:
 * entry by entry if it supports that (online-checks.ts), or else with ever longer prefixes (prefix-checks.ts).
 */
import type { Operation } from '../../history/operation.ts';
import type { Block } from '../../history/formats/packed.ts';
import { insideThread } from '../../base/threads/thread.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import type { FollowMessage, FollowTask } from './follow-in-process.ts';

const { data: task, post, listen } = insideThread<FollowTask, readonly Block[], FollowMessage>();
// This hook speeds up the loading of splitbrain's modules. Static imports would be resolved before it is installed.
shortenOwnImports();
const { unpack } = await import('../../history/formats/packed.ts');
const { collectCheckers } = await import('./checkers.ts');
const { OnlineChecks } = await import('./online-checks.ts');
const { PrefixChecks } = await import('./prefix-checks.ts');
const { findWorkload, loadTarget } = await import('../target/load-target.ts');

const target = await loadTarget(task.targetModule);
const allCheckers = collectCheckers(target, findWorkload(target, task.workload));
const checkers = allCheckers.filter(({ name }) => task.checkers.includes(name));
const onlineChecks = await OnlineChecks.start(checkers);
const prefixChecks = await PrefixChecks.start(checkers);

/** Sends any new notes before the message, because the thread may be ended as soon as the message arrives. */
function respond(message: FollowMessage): void {
  // `splice` empties the lists, so that each note is sent once.
  const newNotes = [...onlineChecks.notes.splice(0), ...prefixChecks.notes.splice(0)];
  for (const note of newNotes) post({ kind: 'note', note });
  post(message);
}

async function checkBatch(entries: readonly Operation[]): Promise<FollowMessage> {
  let found = onlineChecks.addBatch(entries);
  for (const entry of entries) {
    if (found !== undefined) break;
    const isPrefixCheckDue = prefixChecks.add(entry);
    if (isPrefixCheckDue) found = await prefixChecks.check();
  }
  // The first violation stops the run, so the thread then asks for no more entries.
  return found === undefined ? { kind: 'ready' } : { kind: 'found', found };
}

listen((blocks) => {
  const entries = unpack(blocks.map(({ bytes }) => bytes));
  void checkBatch(entries).then(respond);
});
respond({ kind: 'ready' });
