/**
 * The thread in which checks follow a run (see follow.ts). It loads the checks by name and shows them every entry.
 */
import type { Operation } from '../../history/operation.ts';
import type { Block } from '../../history/formats/packed.ts';
import { insideThread } from '../../base/threads/thread.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import type { FollowMessage, FollowTask } from './follow.ts';

const { data: task, post, listen } = insideThread<FollowTask, readonly Block[], FollowMessage>();
shortenOwnImports();
// Static imports would be resolved before the shortcut is there.
const { unpack } = await import('../../history/formats/packed.ts');
const { collectCheckers } = await import('./checkers.ts');
const { OnlineChecks } = await import('./online-checks.ts');
const { PrefixChecks } = await import('./prefix-checks.ts');
const { findWorkload, loadTarget } = await import('../target/load-target.ts');
const target = await loadTarget(task.targetModule);
const checkers = collectCheckers(target, findWorkload(target, task.workload));
const followed = checkers.filter(({ name }) => task.checkers.includes(name));
const checks = await OnlineChecks.start(followed);
const prefixes = await PrefixChecks.start(followed);

/** Sends new notes first, so that none is lost when the thread is ended after the message. */
function respond(message: FollowMessage): void {
  for (const note of [...checks.notes.splice(0), ...prefixes.notes.splice(0)]) post({ kind: 'note', note });
  post(message);
}

async function checkEntries(entries: readonly Operation[]): Promise<FollowMessage> {
  let found = checks.addBatch(entries);
  for (const entry of entries) found ??= prefixes.add(entry) ? await prefixes.check() : undefined;
  // The first violation stops the run, so the thread asks for no more entries.
  return found === undefined ? { kind: 'ready' } : { kind: 'found', found };
}

listen((blocks) => void checkEntries(unpack(blocks.map(({ bytes }) => bytes))).then(respond));
respond({ kind: 'ready' });
