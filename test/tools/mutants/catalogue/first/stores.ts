/** Mistakes in the registers, the hash ring, the sharded store, the Dynamo store and the cache. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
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
];
