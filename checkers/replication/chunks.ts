/**
 * Checks that a file system has put acknowledged data on several disks. Reads cannot show this, because a killed node
 * returns with its disk. So each chunk server logs `replica-written` with `{ id, version, length }` when a client's
 * bytes are synced. The response to a write names its `chunks` in the same form, and that to an append its `chunk`.
 *
 * Copies that the master orders later do not count, because the acknowledgement already guarantees the replicas.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import type { CheckContext, Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type Call } from '../../harness/history/operation.ts';
import { blame, labelledCalls } from '../common/blame.ts';
import { entriesOf } from '../common/calls.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import { listLogged } from '../common/logs.ts';

const REPLICAS_MIN = 2;

type Receipt = Readonly<{ id: number; version: number; length: number }>;

interface Acknowledged {
  /** The chunk's id. */
  readonly value: number;
  readonly call: Call;
  readonly servers: readonly string[];
}

/**
 * Fails if fewer than two servers have written an acknowledged chunk. One is enough in a cluster
 * of two nodes, where the other is the master. `unknown` without logs, or if no response names a chunk.
 */
export const chunkReplication: Checker = {
  name: 'chunk-replication',
  check(history, { logs }) {
    const needed = Math.min(REPLICAS_MIN, Object.keys(logs).length - 1);
    if (needed < 1)
      return undecided('The logs are missing', 'This check reads the logs of the chunk servers.');
    const written = lengthsIn(logs);
    const chunks = pairCalls(history).flatMap((call) =>
      receiptsOf(call).map(({ id, version, length }): Acknowledged => {
        const servers = [...(written.get(`${id}/${version}`) ?? [])].filter(
          ([, writtenLength]) => writtenLength >= length,
        );
        return { value: id, call, servers: servers.map(([server]) => server) };
      }),
    );
    const short = chunks.filter(({ servers }) => servers.length < needed);
    const findings = [finding('on too few disks', short, (chunk) => explain(chunk, needed))];
    const examined = {
      judged: chunks.length,
      what: 'acknowledged chunks',
      remedy: 'A write or an append must succeed.',
    };
    const checked = plural(chunks.length, 'acknowledged chunk');
    return requireEvidence(verdictOn(checked, findings, { chunks: chunks.length }, examined));
  },
};

/** For each version of each chunk, the length that each server has written. */
function lengthsIn(logs: CheckContext['logs']): Map<string, Map<string, number>> {
  const lengths = new Map<string, Map<string, number>>();
  for (const { node: server, entry } of listLogged(logs, 'replica-written')) {
    if (!isReceipt(entry)) continue;
    const servers = lengths.getOrInsertComputed(`${entry.id}/${entry.version}`, () => new Map());
    servers.set(server, Math.max(entry.length, servers.get(server) ?? 0));
  }
  return lengths;
}

function receiptsOf({ completion }: Call): Receipt[] {
  if (completion?.type !== 'ok' || !isJsonObject(completion.value)) return [];
  const { chunk, chunks } = completion.value;
  return (Array.isArray(chunks) ? (chunks as readonly Json[]) : [chunk]).filter(isReceipt);
}

function isReceipt(value: unknown): value is Receipt {
  const { id, version, length } = (value ?? {}) as Partial<Record<string, unknown>>;
  return [id, version, length].every((field) => typeof field === 'number');
}

function explain({ value: id, call, servers }: Acknowledged, needed: number): Problem {
  const where = servers.length === 0 ? 'no server' : `only ${formatList(servers)}`;
  return {
    title: `Chunk ${id} has too few replicas`,
    explanation:
      `The ${call.invoke.f} at operation ${call.invoke.index} was acknowledged, and ${where} logged that it has ` +
      `written these bytes of chunk ${id}. At least ${needed} replicas are needed to survive a disk loss.`,
    operations: entriesOf([call]),
    ...blame('missing replica', call, `was acknowledged, though ${where} had written it`),
    mismatch: { expected: `at least ${needed} replicas`, got: String(servers.length) },
    figures: [
      labelledCalls(`Chunk ${id}, which ${where} had written`, [call, `${call.invoke.f} acknowledged`]),
    ],
  };
}
