/**
 * Unusual behaviours of a run's clients, which a search picks at random. An absent field means the usual behaviour.
 */
export interface Habits {
  /**
   * The time at which `mixMs`, `bursts`, the delays of `crowd`, `patienceMs` and `impatience` stop applying, so that
   * the system can recover. They also end when the clients stop.
   */
  readonly untilMs: number;
  /** A multiplier for the number of clients per key, lock or account. */
  readonly contention?: number;
  /** A multiplier for the number of operations per key. */
  readonly keyLife?: number;
  /** Makes some operations of the workload rare, and picks different operations at this interval. */
  readonly mixMs?: number;
  /** Clients work and rest in turn. After a rest, they send the operations that they missed all at once. */
  readonly bursts?: { readonly workMs: number; readonly restMs: number };
  /** Three in four clients start with this node. Each of its requests and responses takes up to `slowMs` longer. */
  readonly crowd?: { readonly node: string; readonly slowMs: number };
  /** One client in four waits up to this long for an operation, so that its driver has time to retry. */
  readonly patienceMs?: number;
  /** Clients get no response to this share of their requests. Some of these requests arrive up to `lateMs` late. */
  readonly impatience?: { readonly share: number; readonly lateMs: number };
}
