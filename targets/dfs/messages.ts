/** The requests between nodes, each with its answer. File contents travel in the binary part of a message. */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import type { ByteRange, NodeId } from '../../harness/node/program.ts';

export type ChunkId = number;

export type Chunk = Readonly<{
  id: ChunkId;
  /** Grows when a lease begins and when it ends. */
  version: number;
  /** The servers whose replicas have this version. All other replicas are stale. */
  servers: readonly NodeId[];
  /** This many bytes are on all of `servers`, and never change. Under a lease, the primary may know of more. */
  length: number;
  /** The right to append. `life` binds it to one incarnation of the primary: a restart loses the order of mutations. */
  lease?: Readonly<{ primary: NodeId; life: string }>;
}>;

export type Located = Readonly<{ chunk: Chunk; start: number }>;

/** Says that the first `length` bytes of this version of a chunk are on disk. */
export type Receipt = Readonly<Pick<Chunk, 'id' | 'version' | 'length'>>;

export type Moves = readonly (readonly [from: string, to: string])[];

/** A change of the namespace. `add` creates a file, or with an `offset` continues one that ends there. */
export type Change =
  | Readonly<{ f: 'add'; path: string; offset?: number; chunks: readonly Chunk[] }>
  | Readonly<{ f: 'rename'; moves: Moves }>
  | Readonly<{ f: 'remove'; path: string }>;

/** Identifies a change. Its sender has stopped waiting for all changes with a serial number below `oldest`. */
export type Ticket = Readonly<{ session: number; serial: number; oldest: number }>;

/** The outcome of a change; empty on success. `expired`: its chunks may be collected, and must be stored again. */
export type Outcome = Readonly<{ refused?: string; details?: JsonObject; expired?: true }>;

export type Heartbeat = Readonly<{
  /** Replicas that the server holds. The master answers which of them are garbage. */
  held: readonly ChunkId[];
  /** Whether `held` begins a report of all replicas of the server. */
  isComplete: boolean;
  damaged: readonly ChunkId[];
  /** Chunks whose leases the server has used since its last heartbeat. */
  used: readonly ChunkId[];
}>;

/** The requests to the master. The answer `null` means that it cannot serve the request at the moment. */
export interface MasterProtocol {
  /** A number above all earlier ones, for a session or an upload. */
  number(request: null): number;
  /** A new chunk, and all servers with the most suitable first. */
  allocate(request: null): { id: ChunkId; servers: readonly NodeId[] };
  change(request: { ticket: Ticket; change: Change }): Outcome | null;
  /** The refusal that a new file with this path would get. */
  objection(path: string): string | false;
  list(path: string): readonly { path: string; chunks: readonly Chunk[] }[] | 'too-long';
  /** The chunks that the range may touch. `first` distinguishes the file from a later one with the same path. */
  locate(request: {
    path: string;
    range: ByteRange;
  }): { first: ChunkId | null; chunks: Located[] } | 'missing';
  lease(path: string): Located | 'missing' | null;
  /** Ends a lease that does not work, or whose chunk is full. */
  revoke(chunk: Chunk): true;
  /** The server should ask about the chunks in `review` next time. A new master `wantsAll` replicas reported. */
  heartbeat(request: Heartbeat): {
    garbage: readonly ChunkId[];
    review: readonly ChunkId[];
    wantsAll: boolean;
  };
}

export type MasterCall = Readonly<{ f: keyof MasterProtocol; request: Json }>;
/** A replica that is not the acting master names the leader, if it knows one. */
export type MasterReply = Readonly<{ answer: unknown }> | Readonly<{ leader: NodeId | null }>;

export interface ServerProtocol {
  ping(request: null): true;
  store(id: ChunkId): true | null;
  read(request: { id: ChunkId; version: number; range: ByteRange }): Uint8Array | null;
  /** Fetches a replica from one of the chunk's servers. */
  copy(chunk: Chunk): true | null;
  advance(chunk: Chunk): { length: number; life: string } | null;
  /** To the primary. The answer is the offset of the record in the chunk. */
  append(request: { chunk: Chunk; record: string }): number | null;
  /** To the primary. The answer is the length that all replicas have reached. */
  committed(chunk: Chunk): number | null;
  /** From the primary to a replica: appends the message's bytes at this offset. */
  mutate(request: { id: ChunkId; version: number; offset: number }): true | null;
}

type Protocol = MasterProtocol & ServerProtocol & { master(call: MasterCall): MasterReply };
export type RequestName = keyof Protocol;
export type Request<F extends RequestName> = Parameters<Protocol[F]>[0];
type Result<F extends RequestName> = ReturnType<Protocol[F]>;
export type Answer<F extends RequestName> = NonNullable<Result<F>>;

export type Handlers<Names extends RequestName> = {
  readonly [F in Names]: (
    request: Request<F>,
    from: NodeId,
    bytes: Uint8Array,
  ) => Result<F> | Promise<Result<F>>;
};
