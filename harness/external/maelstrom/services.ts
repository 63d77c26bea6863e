/**
 * The services on which Maelstrom's programs may build: three key-value stores and a source of timestamps. Each store
 * is as weak as its consistency model allows, so a program that expects more of it fails its test.
 */
import { canonical, equal, type Json, type JsonObject } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import { DEFINITE_ERRORS, inClojure } from './message.ts';

export type Service = (client: string, request: JsonObject) => JsonObject;

/** Maximum number of writes by which a client of seq-kv can lag behind. */
const LAG_MAX = 32;
const REPLICAS = 3;
/** The clocks of lww-kv tick with each request, and differ by up to this many ticks. */
const SKEW_MAX = 8;

export const SERVICES: Readonly<Record<string, (random: Random) => Service>> = {
  'lin-kv': (random) => sequentialStore(0, random),
  'seq-kv': (random) => sequentialStore(LAG_MAX, random.fork('seq-kv')),
  'lww-kv': (random) => lastWriteWins(random.fork('lww-kv')),
  'lin-tso': timestamps,
};

export function createServices(random: Random): ReadonlyMap<string, Service> {
  return new Map(Object.entries(SERVICES).map(([name, create]) => [name, create(random)]));
}

function error(name: keyof typeof DEFINITE_ERRORS, text: string): JsonObject {
  return { type: 'error', code: DEFINITE_ERRORS[name], text };
}

const keyOf = ({ key = null }: JsonObject): string => canonical(key);

/** Applies a request to the value of its key. Programs in Go omit fields that are null. */
function apply(request: JsonObject, stored: Json | undefined): { answer: JsonObject; written?: Json } {
  const { type, value = null, from = null, to = null, create_if_not_exists: creates } = request;
  const matchesFrom = (): boolean => (stored === undefined ? creates === true : equal(stored, from));
  if (type === 'write') return { answer: { type: 'write_ok' }, written: value };
  if (type !== 'read' && type !== 'cas')
    return { answer: error('not-supported', 'expected read, write or cas') };
  if (type === 'cas' && matchesFrom()) return { answer: { type: 'cas_ok' }, written: to };
  // Programs parse the texts of these two errors, so they are Maelstrom's.
  if (stored === undefined) return { answer: error('key-does-not-exist', 'key does not exist') };
  if (type === 'read') return { answer: { type: 'read_ok', value: stored } };
  return {
    answer: error('precondition-failed', `current value ${inClojure(stored)} is not ${inClojure(from)}`),
  };
}

/**
 * A sequentially consistent store. It tries each request on a random past state, no older than the client's previous
 * request. A request that would change that state runs on the current state instead. `lagMax` 0 is linearizable.
 */
function sequentialStore(lagMax: number, random: Random): Service {
  const values = new Map<string, Json>();
  /** The latest changes, the oldest first. */
  const changes: { readonly key: string; readonly before: Json | undefined }[] = [];
  /** For each client, the state that its last request saw, as a number of changes. */
  const seenVersions = new Map<string, number>();
  let latestVersion = 0;
  return (client, request) => {
    const key = keyOf(request);
    const lag = random.int(1 + Math.min(lagMax, latestVersion - (seenVersions.get(client) ?? 0)));
    // The first change of the key after the chosen state has the value that the key had in that state.
    const undone = changes.slice(changes.length - lag).find((change) => change.key === key);
    const stored = undone === undefined ? values.get(key) : undone.before;
    const past = apply(request, stored);
    if (past.written === undefined || (stored !== undefined && equal(stored, past.written))) {
      seenVersions.set(client, latestVersion - lag);
      return past.answer;
    }
    const { answer, written } = apply(request, values.get(key));
    if (written !== undefined) {
      if (changes.push({ key, before: values.get(key) }) > lagMax) changes.shift();
      values.set(key, written);
      latestVersion++;
    }
    seenVersions.set(client, latestVersion);
    return answer;
  };
}

interface Version {
  readonly value: Json;
  readonly stamp: number;
}

/** A random replica answers. Before that, one replica passes its version of the key on to another. */
function lastWriteWins(random: Random): Service {
  const replicas = Array.from({ length: REPLICAS }, () => ({
    skew: random.between(0, SKEW_MAX),
    versions: new Map<string, Version>(),
  }));
  let ticks = 0;
  return (_client, request) => {
    const key = keyOf(request);
    const offer = (versions: Map<string, Version>, version: Version | undefined): void => {
      if (version !== undefined && version.stamp > (versions.get(key)?.stamp ?? 0))
        versions.set(key, version);
    };
    ticks++;
    const [from, to] = random.shuffle(replicas);
    offer(to.versions, from.versions.get(key));
    const { skew, versions } = random.pick(replicas);
    const { answer, written } = apply(request, versions.get(key)?.value);
    if (written !== undefined) offer(versions, { value: written, stamp: ticks + skew });
    return answer;
  };
}

function timestamps(): Service {
  let next = 0;
  return (_client, { type }) =>
    type === 'ts' ? { type: 'ts_ok', ts: next++ } : error('not-supported', 'expected ts');
}
