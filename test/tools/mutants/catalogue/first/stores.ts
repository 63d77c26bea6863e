/** Planted mistakes in the registers, the hash ring, the sharded store, the Dynamo store and the cache. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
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
  {
    name: 'agreed-read-skips-write-back',
    target: 'abd-register',
    mistake: 'A read skips its second phase if a majority of the owners reports the same version.',
    breaks:
      'Linearizable. Two owners report a new value from memory, before it is on their disks, and a read returns it. ' +
      'One of them crashes and loses it. A later read asks that owner and the third, and returns the older value.',
    patch: [
      {
        file: 'targets/abd-register/registers.ts',
        find: '#writes = 0;',
        replace: '#writes = 0;\n  readonly #agreed = new WeakSet<Versioned>();',
      },
      {
        file: 'targets/abd-register/registers.ts',
        find: 'const newest = newestIn(answers);',
        replace:
          'const newest = newestIn(answers);\n' +
          "    if (answers.every((answer) => answer['write'] === newest.write)) this.#agreed.add(newest);",
      },
      {
        file: 'targets/abd-register/registers.ts',
        find: 'return this.keep(key, newest);',
        replace: 'return this.#agreed.has(newest) ? Promise.resolve(true) : this.keep(key, newest);',
      },
    ],
    witness: '--nemesis kill,power,crash-point,partition,disk',
  },
  {
    name: 'lost-write-sent-again',
    target: 'abd-register',
    mistake: 'A client takes a write for idempotent, and sends it to the next node if its connection breaks.',
    breaks:
      'Linearizable. A node stores a value at the owners and dies before it answers. Another client reads that ' +
      'value and replaces it. The repeated write gets a higher version, and brings the value back.',
    patch: [
      {
        file: 'targets/abd-register/client.ts',
        find: "if (reply.kind === 'lost' && !isRead) return",
        replace:
          "isUncertain ||= reply.kind === 'lost' && !isRead;\n" +
          '        if (isUncertain && context.now() + BACK_OFF_MS >= deadline) return',
      },
      {
        file: 'targets/abd-register/client.ts',
        find: "const isRead = f === 'read';",
        replace: "const isRead = f === 'read';\n      let isUncertain = false;",
      },
    ],
    witness: '--nemesis kill,crash-point,connections,partition',
  },
  {
    name: 'tombstones-do-not-move',
    target: 'hash-ring',
    mistake: 'An old member leaves deleted keys out of its list of the keys that must move.',
    breaks:
      'Linearizable while data moves. A delete reaches two owners, and the third is silent during a change in which ' +
      'one of the two loses the key. A read then asks the third owner and the new one, and returns the deleted value.',
    patch: [
      {
        file: 'targets/hash-ring/store.ts',
        find: 'const keys = moving.sort()',
        replace: 'const keys = moving.filter((key) => this.replica.get(key).value !== null).sort()',
      },
    ],
    witness: '--workload read-write-delete --nemesis membership,partition,kill,pause',
  },
  {
    name: 'view-promised-before-sync',
    target: 'hash-ring',
    mistake: 'A member answers in a new view before that view is on its disk.',
    breaks:
      'No acknowledged write is lost. A member lists its moving keys, crashes, and restarts with the old view. It ' +
      'confirms a write in that view together with a member that missed the change. The next owners lack that write.',
    patch: [{ file: 'targets/hash-ring/store.ts', find: 'await this.#placement.durable();', replace: '' }],
    witness: '--nemesis membership,partition,power,crash-point,disk',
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
    name: 'snapshot-lacks-arrived-pieces',
    target: 'sharded-kv',
    mistake: "A group's snapshot lacks the pieces of a shard that has only partly arrived.",
    breaks:
      'Linearizable while shards move, and progress. A replica restores a snapshot from between two pieces, so it ' +
      'ignores the further pieces and all commands for that shard. As leader, it fetches the frozen copy again ' +
      'without the later writes, or waits for ever.',
    patch: [
      { file: 'targets/sharded-kv/shard-machine.ts', find: 'arriving: [...this.#arriving],', replace: '' },
    ],
    witness: '--nemesis kill,partition,restart-storm',
  },
  {
    name: 'redirect-forgets-lost-attempt',
    target: 'sharded-kv',
    mistake:
      'A client that is sent to another group forgets that an attempt at the first group got no answer.',
    breaks:
      'Linearizable. A write takes effect, its answer is lost, and the shard moves. The repeated write is told ' +
      '"moved", and the new group refuses it until the deadline. The client reports a failure, but reads see it.',
    patch: [
      {
        file: 'targets/sharded-kv/client.ts',
        find: 'uncertain ||= attempts.uncertain;',
        replace: 'uncertain = attempts.uncertain;',
      },
    ],
    witness: '--workload append --nemesis kill,partition,connections',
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
    name: 'one-stand-in-counts-twice',
    target: 'dynamo-kv',
    mistake: 'One node can stand in for several silent owners, and its confirmation counts for each of them.',
    breaks:
      'No acknowledged write is lost when members change. A coordinator that is cut off holds the hints for two ' +
      'owners, and confirms a write that only it has. It is removed, and the round ends without its only copy.',
    patch: [
      {
        file: 'targets/dynamo-kv/coordinator.ts',
        find: 'this.#ask(owner, request, others, heard)',
        replace: 'this.#ask(owner, request, [...others], heard)',
      },
    ],
    witness: '--nemesis partition,kill,membership',
  },
  {
    name: 'page-shows-replaced-sibling',
    target: 'dynamo-kv',
    mistake:
      'An owner that answers with a piece of its siblings does not tell what the remaining ones replace.',
    breaks:
      'A strict read sees every strict write that ended before it. One owner missed a write or a delete, and the ' +
      'other has that version beyond its first piece. The first page of a read shows the replaced value again.',
    patch: [
      {
        file: 'targets/dynamo-kv/program.ts',
        find: ', replaced: union(wanted.slice(piece.length).map(({ past }) => past))',
        replace: '',
      },
    ],
    witness: '--workload strict-quorums --nemesis partition,kill,packets',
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
    name: 'late-news-count-as-fresh',
    target: 'cache',
    mistake:
      "A cache server counts its values as fresh from the arrival of the store's answer, not from its request.",
    breaks:
      'Bounded staleness. An answer without changes is delayed, or waits while the server is paused, and a key is ' +
      'written meanwhile. The server then serves the old value more than a second after that write.',
    patch: [
      {
        file: 'targets/cache/server.ts',
        find: 'this.#entries.invalidate(changed, asked);',
        replace: 'this.#entries.invalidate(changed, this.context.clock.monotonic());',
      },
    ],
    witness: '--nemesis pause,slow-link,packets',
  },
  {
    name: 'returning-key-keeps-old-value',
    target: 'cache',
    mistake: 'A cache server drops values after a change of members only if it has left the list itself.',
    breaks:
      'Bounded staleness while keys change their servers. A key goes to a server that joins, and is written there. ' +
      'That server leaves again. The first server never heard of the write, and serves its old value.',
    patch: [
      {
        file: 'targets/cache/server.ts',
        find: 'this.#entries.forget((name) => this.#placement.serverOf(name) !== this.context.id);',
        replace: 'if (!members.servers.includes(this.context.id)) this.#entries.forget(() => true);',
      },
    ],
    witness: '--nemesis membership',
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
];
