/** Mistakes in the locks, the coordination service and the registers, and in the code that they share. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'lease-lock-forgotten-tokens-unsaved',
    target: 'lease-lock',
    mistake: 'The rewritten journal lacks the greatest token of the locks that the server has forgotten.',
    breaks:
      'Fencing tokens increase, with a small maxFences. One restart rewrites the journal, and after a second ' +
      'one the tokens of a forgotten lock begin again.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: "    if (this.#forgotten > 0) yield { type: 'fence', key: FORGOTTEN, fence: this.#forgotten };\n",
        replace: '',
      },
    ],
    witness: '--workload lock --concurrency 20 --nemesis restart-storm,kill',
  },
  {
    name: 'lease-lock-torn-tail-kept',
    target: 'lease-lock',
    mistake: 'Recovery skips a torn record at the end of the journal, but leaves it in the file.',
    breaks:
      'No node fails. New records follow the torn one, so after the next crash the file is damaged in its ' +
      'middle, and the node can never start again.',
    patch: [
      {
        file: 'targets/lib/storage/durable-state.ts',
        find: '    await this.#journal.rewrite();',
        replace: '    if (records.length === 0) await this.#journal.rewrite();',
      },
    ],
    witness: '--nemesis power,kill',
  },
  {
    name: 'redlock-token-on-minority',
    target: 'redlock',
    mistake: 'A client uses its fencing token as soon as one server has stored it.',
    breaks:
      'Fencing tokens increase. The next holder asks a majority that has not stored the token, and chooses ' +
      'a lower one.',
    patch: [
      { file: 'targets/redlock/service.ts', find: 'kept >= this.quorum(servers)', replace: 'kept > 0' },
    ],
    witness: '--nemesis clients,kill,crash-point,pause',
  },
  {
    name: 'coordination-ending-session-confirmed',
    target: 'coordination',
    mistake: 'A leader confirms a heartbeat of a session whose expiry is in its log, but not yet committed.',
    breaks:
      'Ephemeral nodes last as long as their session. The round of the read is answered before the expiry ' +
      'reaches a majority, so the client relies on a whole timeout while its nodes are deleted.',
    patch: [
      {
        file: 'targets/coordination/server.ts',
        find: "    if (this.sessions.isEnding(session)) throw new Refusal('session-is-ending');\n",
        replace: '',
      },
    ],
    witness: '--workload sessions --concurrency 20 --nemesis packets,slow-link,pause',
  },
  {
    name: 'coordination-restored-ephemerals-orphaned',
    target: 'coordination',
    mistake: 'A server that loads a snapshot does not give ephemeral nodes back to their sessions.',
    breaks:
      'Ephemeral nodes last as long as their session, and no lock is lost for ever. The server keeps such a ' +
      'node when its session ends, and shows it to clients once it leads.',
    patch: [
      {
        file: 'targets/coordination/tree.ts',
        find: '      if (node.owner !== null) this.#sessions.get(node.owner)?.nodes.add(path);\n',
        replace: '',
      },
    ],
    witness: '--workload sessions --concurrency 20 --time-limit 60s --nemesis kill,hunt',
  },
  {
    name: 'abd-register-repeat-acknowledged-early',
    target: 'abd-register',
    mistake:
      'An owner at once acknowledges a value that it has in memory, although it may not be on disk yet.',
    breaks:
      "Linearizability. A repeated request or a reader's write-back counts this owner towards its majority. " +
      'The owner crashes before its sync ends, and a later read finds only the older value.',
    patch: [{ file: 'targets/abd-register/replica.ts', find: '      await this.durable();\n', replace: '' }],
    witness: '--nodes 3 --nemesis kill,power,partition,packets',
  },
];
