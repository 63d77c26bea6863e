/** The data that the page's script draws. The static part of the page does not need it. */
/// <reference lib="esnext.typedarrays" />
import type { OperationExchanges } from '../../../harness/history/external/exchange.ts';
import type { Linearization } from '../../../harness/history/figure.ts';
import type { FailedAttempt } from '../../../harness/history/service/repeats.ts';
import type { AuditModel, ShownOutage } from '../../../harness/store/audit-model.ts';
import type { FaultRecord, Leadership } from '../../../harness/store/results.ts';
import type { HistoryColumns, LogColumns, TraceColumns } from './columns.ts';

/** The period of the first problem of a group. */
export interface MarkedWindow {
  /** The group's number on the page, from 1. */
  readonly number: number;
  readonly decides: boolean;
  readonly from: number;
  readonly to: number;
}

/** The linearization of a group's first problem. It has at least one step, and each step is a call of the history. */
export interface WalkData extends Linearization {
  /** The group's number on the page, from 1. */
  readonly number: number;
  /** Differences between successive indices. */
  readonly order: readonly number[];
}

export interface TraceData {
  /** The period that the items cover. Items from before `from` tell the nodes' states at that time. */
  readonly from: number;
  readonly to: number;
  /** Whether nothing was left out, so that the nodes' states are also known outside that period. */
  readonly isWhole: boolean;
  readonly items: TraceColumns;
}

export interface AuditData extends Pick<AuditModel, 'fromNs' | 'toNs' | 'repeatCount'> {
  /** The number of its operations in the history. */
  readonly callCount: number;
  readonly outages: readonly OutageData[];
}

export interface OutageData extends Omit<ShownOutage, 'attempts'> {
  /** The failed attempts in the history: differences between the indices of their invocations. */
  readonly operations: readonly number[];
  /** The failed attempts outside the history. */
  readonly repeats: readonly FailedAttempt[];
}

type Restart = Readonly<{ nodes: readonly string[]; from: number; to: number }>;

export interface PageData {
  /** Number of client threads. Processes with the same number modulo this value share a lane. */
  readonly concurrency: number;
  readonly nodes: readonly string[];
  /** In order of time. Empty if no node is known to have led. */
  readonly leaders: readonly Leadership[];
  readonly history: HistoryColumns;
  readonly faults: readonly FaultRecord[];
  /** The periods in which killed nodes were starting again. `faults` end where these begin. */
  readonly restarts: readonly Restart[];
  readonly problems: readonly MarkedWindow[];
  readonly audit?: AuditData | undefined;
  readonly walks: readonly WalkData[];
  readonly logs: LogColumns;
  /** Absent if the run has not recorded what its operations sent. */
  readonly exchanges?: readonly OperationExchanges[] | undefined;
  readonly trace?: TraceData | undefined;
}

export type Windows = Pick<PageData, 'faults' | 'problems'>;

/** Id of the element that holds the payload: JSON, gzip, base64. */
export const PAYLOAD_ID = 'payload';

export async function readPayload(): Promise<PageData> {
  const bytes = Uint8Array.fromBase64(document.getElementById(PAYLOAD_ID)?.textContent ?? '');
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'));
  return (await new Response(stream).json()) as PageData;
}
