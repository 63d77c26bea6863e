/** The entry point of the thread that checks a real run's history while it grows. follow-in-process.ts starts it. */
import type { Block } from '../../history/formats/packed.ts';
import { insideThread } from '../../base/threads/thread.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import type { FollowReport, FollowTask } from './follow-in-process.ts';

const { data: task, post, receive } = insideThread<FollowTask, readonly Block[], FollowReport>();
// This hook speeds up the loading of splitbrain's modules. Static imports would be resolved before it is installed.
shortenOwnImports();
const { unpack } = await import('../../history/formats/packed.ts');
const { collectCheckers } = await import('./checkers.ts');
const { OnlineChecks } = await import('./online-checks.ts');
const { findWorkload, loadTarget } = await import('../target/load-target.ts');

const target = await loadTarget(task.targetModule);
const allCheckers = collectCheckers(target, findWorkload(target, task.workload));
const checks = await OnlineChecks.start(allCheckers.filter(({ name }) => task.checkers.includes(name)));

let found: FollowReport['found'];
for (;;) {
  // `splice` empties the list, so that each note is sent once.
  post({ kind: 'report', found, notes: checks.notes.splice(0) });
  const entries = unpack((await receive()).map(({ bytes }) => bytes));
  found = checks.add(entries, 'batch') ?? (await checks.checkDuePrefixes());
}
