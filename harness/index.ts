/**
 * The entry `splitbrain` of the package: everything needed to describe a system under test. Checkers and models are
 * in `splitbrain/checkers`, ready-made workloads in `splitbrain/workloads`, and faults in `splitbrain/nemesis`.
 */
export type { Client, ClientContext, ClientFactory, Completion, Invocation } from './client/client.ts';
export { completionOf, plainClient } from './client/client.ts';
export type { Reply } from './cluster/cluster.ts';
export type { FullCluster as Cluster } from './cluster/full-cluster.ts';
export type { Membership, MembershipChange, MembershipView } from './cluster/membership.ts';
export * from './generator/index.ts';
export type {
  AllowedErrors,
  CheckContext,
  Checker,
  Examined,
  LeftOut,
  LogEntry,
  OnlineCheck,
  Problem,
  Validity,
  Verdict,
  Violation,
} from './history/checker.ts';
export type { CodePlace } from './history/code-place.ts';
export type { Figure, Lane, Mark, Moment } from './history/figure.ts';
export type { History, Operation } from './history/operation.ts';
export type { Json, JsonObject } from './base/json.ts';
export { parameters } from './base/loading/parameters.ts';
export type {
  ByteRange,
  FunctionData,
  FunctionOutcome,
  FunctionScope,
  NodeContext,
  NodeFunction,
  NodeId,
  NodeProgram,
  NodeStatus,
  RequestHandler,
  RunningNode,
} from './node/program.ts';
export { Refusal } from './node/program.ts';
export { always, rarely, sometimes } from './node/assertions.ts';
export type { OptionRange } from './run/target/search-options.ts';
export type {
  Access,
  HttpRequest,
  HttpResponse,
  NodeAccess,
  StreamRequest,
  UserRequest,
  UserResponse,
  UserSession,
} from './cluster/access.ts';
export { hostAndPort, HttpError, NeverSent } from './cluster/access.ts';
export type { Call, Operations, Perform, Session } from './external/clients/client.ts';
export type {
  Compose,
  Image,
  Kubernetes,
  Maelstrom,
  Members,
  Placement,
  Role,
  Roles,
  Running,
  Service,
  System,
} from './external/system.ts';
export { compose, kubernetes, maelstrom, running, service } from './external/system.ts';
export type { App, AppProgram, AppWorker, InstanceCall, InstanceContext } from './external/app/app.ts';
export { app } from './external/app/app.ts';
export type { InstancePlace, UsedService } from './external/app/place.ts';
export type { ReceivedRequest } from './databases/http/received.ts';
export { httpMock } from './external/app/http-mock.ts';
export type { ContainerBuilder, TestcontainerOptions } from './external/app/start-testcontainer.ts';
export { testcontainer } from './external/app/testcontainer.ts';
export type { Credentials } from './databases/credentials.ts';
export type { MysqlOptions } from './databases/mysql/service.ts';
export { mysql } from './databases/mysql/service.ts';
export type { DatabaseOptions } from './databases/options.ts';
export type { PostgresOptions } from './databases/postgres/service.ts';
export { postgres } from './databases/postgres/service.ts';
export { redis } from './databases/redis/service.ts';
export type { DataInvariant } from './invariants/external/invariant.ts';
export type { Database } from './invariants/external/reads.ts';
export type { RaceRequest, Requests, RequestsContext } from './external/app/requests.ts';
export type { Random } from './base/random.ts';
export type { Claim, Happenings, Need } from './run/target/claim.ts';
export type { OutsideTarget } from './run/target/external-target.ts';
export type { Invariant, DefinedTarget as Target, Variant } from './run/target/target.ts';
export type { Background, Workload, WorkloadOptions } from './run/target/workload.ts';
export type { Shape } from './client/signature.ts';
export type { Named, Tag } from './history/tag.ts';
export { type TypedWorkload, defineWorkload, is } from './run/target/define-workload.ts';
export { defineTarget } from './run/target/define-target.ts';
