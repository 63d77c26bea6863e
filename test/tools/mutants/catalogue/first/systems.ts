/**
 * Planted mistakes in the commit protocols, the stores, the cache, the balancer and the engines. Each `breaks` names a
 * claim of the target, and a legal execution that breaks it. They come from reading the code: no search chose them.
 */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'rewritten-journal-drops-commits',
    target: 'two-phase-commit',
    mistake: "The coordinator's rewritten journal lacks the commits that are not yet acknowledged.",
    breaks:
      'All participants decide alike: each start rewrites the journal. After a second crash, the coordinator ' +
      'answers "abort" to a participant that has missed the commit.',
    patch: [{ file: 'targets/lib/transactions/coordinator.ts', find: '...this.image(),', replace: '' }],
    witness: '--nemesis crash-point,restart-storm,partition',
  },
  {
    name: 'vote-after-lost-locks',
    target: 'two-phase-commit',
    mistake: 'A participant checks its incarnation when it grants a lock, but not when it votes.',
    breaks:
      'Interactive transactions are isolated: a participant restarts between the last write and the commit. ' +
      'Another transaction appends to the unlocked key, and the commit overwrites that element.',
    patch: [
      {
        file: 'targets/lib/transactions/participant.ts',
        find: 'if (hasLostLocks)',
        replace: "if (type === 'lock' && hasLostLocks)",
      },
    ],
    witness: '--workload interactive --nemesis kill,restart-storm',
  },
  {
    name: 'successor-skips-pre-commit',
    target: 'three-phase-commit',
    mistake:
      'A participant that takes over commits without first telling the uncertain ones that all voted yes.',
    breaks:
      'All participants decide alike: the coordinator dies after its first pre-commit. The receiver takes over, ' +
      'stores the commit and dies too. The others are uncertain, and abort.',
    patch: [
      {
        file: 'targets/three-phase-commit/states.ts',
        find: "? 'pre-commit' : 'abort'",
        replace: "? 'commit' : 'abort'",
      },
    ],
    witness: '--nemesis crash-point,kill',
  },
  {
    name: 'horizon-ignores-exceptions',
    target: 'saga',
    mistake: 'A service takes every saga below the horizon for forgotten, even one that is still under way.',
    breaks:
      'Every saga is done or compensated as a whole: a saga waits for one service while more than `outcomesKept` ' +
      'later ones end. Another service then answers its compensation, but undoes nothing.',
    patch: [
      {
        file: 'targets/saga/ledger.ts',
        find: 'isBehind(this.#horizons.get(origin) ?? NOTHING_FORGOTTEN, number)',
        replace: 'number < (this.#horizons.get(origin) ?? NOTHING_FORGOTTEN).below',
      },
    ],
    witness: '--workload plans --nemesis partition,pause',
  },
  {
    name: 'running-saga-begins-again',
    target: 'saga',
    mistake: 'A repeated request is recognised only if its saga has ended.',
    breaks:
      'A repeated request has no second effect: a copy that arrives while the saga runs begins another saga with ' +
      'a new number, and the services do each step twice.',
    patch: [
      {
        file: 'targets/saga/daemon.ts',
        find: 'log.outcome(request.id) ?? this.#running.get(request.id)',
        replace: 'log.outcome(request.id)',
      },
    ],
    witness: '--workload plans',
  },
  {
    name: 'second-phase-in-old-view',
    target: 'hash-ring',
    mistake: 'An owner refuses an old view only in the first phase of an operation.',
    breaks:
      'Linearizable, also while data moves: a node that has missed a change stores a write at two old owners ' +
      'after the key has moved. One of them has lost the key, so a majority of the new owners lacks the write.',
    patch: [
      {
        file: 'targets/hash-ring/store.ts',
        find: 'view.epoch < this.#placement.view.epoch',
        replace: "request['type'] !== 'keep' && view.epoch < this.#placement.view.epoch",
      },
    ],
    witness: '--nemesis membership,partition',
  },
  {
    name: 'majority-lists-moving-keys',
    target: 'hash-ring',
    mistake: 'The leader waits for a majority of the members to list their keys, not for all but one.',
    breaks:
      'No acknowledged write is lost: of five members, the two that hold a key answer last, so the key does not ' +
      'move. One of them leaves, and a read finds two owners without the key.',
    patch: [
      {
        file: 'targets/hash-ring/store.ts',
        find: 'members.length - minorityOfOwners(members.length)',
        replace: 'Math.floor(members.length / 2) + 1',
      },
    ],
    witness: '--nemesis membership,partition,kill',
  },
  {
    name: 'silent-balancer-is-drained',
    target: 'load-balancer',
    mistake: 'The registrar assumes that a balancer that does not answer has no requests.',
    breaks:
      'A backend finishes its requests before it leaves: the second balancer is cut off from the registrar and ' +
      'still uses the backend. It then gets a list without the backend while it waits for answers from it.',
    patch: [
      {
        file: 'targets/load-balancer/registrar.ts',
        find: 'report?.epoch === epoch && report.unfinished[node] === 0',
        replace: 'report === undefined || (report.epoch === epoch && report.unfinished[node] === 0)',
      },
    ],
    witness: '--nemesis membership,partition',
  },
  {
    name: 'shard-of-earlier-epoch',
    target: 'sharded-kv',
    mistake: 'A group installs a copy of an awaited shard even if the copy was sent in an earlier epoch.',
    breaks:
      'Linearizable, also while shards move: a shard passes through all groups and returns. A late copy from its ' +
      'last arrival comes first, and undoes all writes since then.',
    patch: [
      {
        file: 'targets/sharded-kv/shard-machine.ts',
        find: 'epoch === this.#configuration.epoch &&',
        replace: 'epoch <= this.#configuration.epoch &&',
      },
    ],
  },
  {
    name: 'moved-shard-forgets-evictions',
    target: 'sharded-kv',
    mistake: 'A shard that is moved or restored forgets which sessions it has evicted.',
    breaks:
      'Linearizable: with a small `raft.maxSessions`, an append loses its answer, its session is evicted and the ' +
      "shard moves. The new group takes the client's retry for a new session, and appends again.",
    patch: [
      {
        file: 'targets/sharded-kv/shard.ts',
        find: 'this.#forgotten = content.forgotten;',
        replace: 'this.#forgotten = 0;',
      },
    ],
    witness: '--workload append',
  },
  {
    name: 'handoff-drops-newer-hints',
    target: 'dynamo-kv',
    mistake:
      'A confirmed handoff deletes the whole hint, with the versions that arrived while it was under way.',
    breaks:
      'No acknowledged write is lost: a coordinator reaches no owner of a busy key, and two other nodes confirm ' +
      "its write. Both are handing over the key's earlier hints, and both delete the write unsent.",
    patch: [
      {
        file: 'targets/dynamo-kv/hints.ts',
        find: 'if (isConfirmed) this.forget(hint);',
        replace: 'if (isConfirmed) this.forget(this.#hints.get(placeOf(hint.owner, hint.key)) ?? hint);',
      },
    ],
    witness: '--workload siblings --nemesis partition',
  },
  {
    name: 'repair-of-earlier-era',
    target: 'dynamo-kv',
    mistake: 'An owner accepts a repair from any era, as long as the members are the same.',
    breaks:
      'A value stays deleted when its tombstone is forgotten: a repair with the value is late by seven eras or ' +
      'more. No version replaces the value any more, so it comes back.',
    patch: [
      {
        file: 'targets/dynamo-kv/program.ts',
        find: 'return isSameRound(view, replica.view);',
        replace: 'return equal(view.changes, replica.view.changes);',
      },
    ],
    witness: '--workload sibling-deletes',
  },
  {
    name: 'flush-keeps-leases',
    target: 'cache',
    mistake:
      'A cache server that has missed too many changes drops its values, but keeps the leases of missing keys.',
    breaks:
      'Bounded staleness: a client with a token reads the store. Its key changes, and so do `changesMax` others ' +
      'before the server hears of it. The client then fills in the old value, and no invalidation follows.',
    after: 'The stale set in "Scaling Memcache at Facebook" (NSDI 2013), section 3.2.1',
    patch: [
      {
        file: 'targets/cache/entries.ts',
        find: 'this.forget(() => true)',
        replace: 'this.forget((name) => this.#slots.get(name)?.copy !== undefined)',
      },
    ],
    witness: '--workload cached --nemesis partition',
  },
  {
    name: 'write-of-earlier-session',
    target: 'cache',
    mistake:
      'The store takes every session of a cache server for a new one unless it is the last one that it saw.',
    breaks:
      'No acknowledged write is lost: a server restarts and passes on a write. A late copy of a write from its ' +
      'earlier life then takes effect again, and replaces a newer value.',
    patch: [
      {
        file: 'targets/cache/applied-writes.ts',
        find: 'session > known.session',
        replace: 'session !== known.session',
      },
    ],
    witness: '--workload cached --nemesis kill,restart-storm',
  },
  {
    name: 'append-across-blocks',
    target: 'dfs',
    mistake: 'The checksums of an append are computed as if it began at the start of a block.',
    breaks:
      'An acknowledged record is readable: with `fullBytes` above `blockBytes`, a record crosses the end of the ' +
      'first block. That block gets a wrong checksum on all replicas, so no server returns its records.',
    patch: [
      {
        file: 'targets/dfs/replicas.ts',
        find: '(block + 1) * blockBytes - replica.length',
        replace: 'at + blockBytes',
      },
    ],
  },
  {
    name: 'length-logged-after-answer',
    target: 'dfs',
    mistake: 'A chunk server confirms an append when the bytes are on disk, but before the new length is.',
    breaks:
      'An acknowledged record is readable: one replica loses power just after its answer, and returns with the ' +
      'old length. The master ends the lease at the shortest length, which cuts off the record.',
    patch: [
      {
        file: 'targets/dfs/replicas.ts',
        find: 'await this.#log(extended(replica, bytes, this.#limits));',
        replace: 'void this.#log(extended(replica, bytes, this.#limits));',
      },
    ],
    witness: '--workload records --nemesis power,crash-point',
  },
  {
    name: 'long-line-is-cut',
    target: 'mapreduce',
    mistake: 'The reader of a split does not read further if its first read ends within the last line.',
    breaks:
      'A result equals that of a sequential run: a line that goes on for more than 4096 bytes after the end of ' +
      'its split loses the rest, because the next split skips that line.',
    patch: [
      {
        file: 'targets/batch/splits.ts',
        find: 'if (last < Infinity || offset + length === fileLength) return',
        replace: 'return',
      },
    ],
  },
  {
    name: 'attempt-names-used-again',
    target: 'dataflow',
    mistake: 'A master that restarts names its attempts from 1 again.',
    breaks:
      "A result equals that of a sequential run: a worker knows the name from the master's earlier life, and " +
      'answers with the report of another task. The master commits that output for the wrong task.',
    after: 'SPARK-24552, in which a repeated stage used the numbers of task attempts again',
    patch: [
      {
        file: 'targets/batch/workers.ts',
        find: '`${this.#plan.epoch}-${this.#attempts + 1}`',
        replace: '`1-${this.#attempts + 1}`',
      },
    ],
    witness: '--nemesis kill,crash-point,restart-storm',
  },
  {
    name: 'snapshot-drops-used-tokens',
    target: 'scheduler',
    mistake: 'A node that restores a snapshot remembers only the tokens of running attempts.',
    breaks:
      'A late copy of a request changes nothing: a node restores a snapshot and becomes the leader. A copy of a ' +
      '`take` whose attempt ended before the snapshot then starts another attempt with the same token.',
    patch: [
      {
        file: 'targets/scheduler/jobs.ts',
        find: 'for (const attempt of job.attempts) this.#remember',
        replace: "for (const attempt of job.attempts) if (attempt.state === 'running') this.#remember",
      },
    ],
    witness: '--workload job-control --nemesis kill,restart-storm',
  },
];
