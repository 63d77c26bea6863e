/**
 * One node, across the pods that replace each other. The node keeps its name and its local addresses. When its pod is
 * gone, it takes a replacement of the same lineage (pod.ts).
 */
import { HarnessError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import type { OutputLog } from '../output-log.ts';
import { Forward } from './forward.ts';
import { copyLog } from './logs.ts';
import { type Pod, hasEnded, isLive, describeState, whyNotRunning } from './pod.ts';
import type { SelectedPods } from './watch.ts';

/** Time for a deleted pod to end. */
const ENDING_MS = 40_000;
/**
 * How long a fault waits for a replacement. The wait is short, because it delays the healing of other faults, and a
 * StatefulSet may make no pod until those are healed.
 */
const REPLACEMENT_MS = 15_000;

/** What the nodes of a run share. */
export interface RunContext {
  readonly pods: SelectedPods;
  readonly ports: Readonly<Record<string, number>>;
  readonly note: (sentence: string) => void;
  readonly stopped: AbortSignal;
}

export class PodNode {
  readonly id: NodeId;
  readonly lineage: string;
  readonly log: OutputLog;
  readonly forward: Forward;
  readonly #context: RunContext;
  #uid: string | undefined;
  /** The last pod that a fault has deleted, or whose loss has been reported. Its end needs no further warning. */
  #accountedUid: string | undefined;
  /** While a kill is in force, clients do not reach the replacement. */
  #isKilled = false;
  /** How often each container of the pod has ended. */
  #exits = new Map<string, number>();
  readonly #logCopies: Promise<void>[] = [];
  readonly #collected = new AbortController();

  constructor(id: NodeId, lineage: string, log: OutputLog, context: RunContext) {
    this.id = id;
    this.lineage = lineage;
    this.log = log;
    this.#context = context;
    this.forward = new Forward(context.pods.kubectl, context.ports);
  }

  /** Undefined between two pods. */
  get pod(): Pod | undefined {
    const pod = this.#context.pods.get(this.#uid);
    return pod === undefined || hasEnded(pod) ? undefined : pod;
  }

  /** Undefined if the node has a pod, and all its containers run. */
  get whyNotRunning(): string | undefined {
    return this.pod === undefined ? 'Kubernetes has not replaced its pod' : whyNotRunning(this.pod);
  }

  /** `isOld` means that the pod is from before the test, so its earlier exits do not count. */
  adopt(pod: Pod, { isOld }: { readonly isOld: boolean }): void {
    const { name, uid } = pod.metadata;
    this.forward.leadTo(undefined);
    this.#uid = uid;
    this.#exits = isOld ? countExits(pod) : new Map<string, number>();
    if (!isOld) this.log.started();
    this.log.event('info', 'pod', { name, uid });
    const { containers } = pod.spec;
    const gap = (): void =>
      this.#context.note(`The log of ${this.id} may lack lines: it was rotated before they were read.`);
    for (const { name: container } of containers) {
      const source = { uid, container, prefix: containers.length > 1 ? `[${container}] ` : '', isOld, gap };
      this.#logCopies.push(copyLog(this.#context.pods, source, this.log, this.#collected.signal));
    }
    this.update();
  }

  /** Call after every change of the pods. */
  update(): void {
    const { pod } = this;
    const isReachable = !this.#isKilled && this.whyNotRunning === undefined;
    // Clients stay with a pod that is being deleted, so that they are at work when its program ends.
    if (isReachable || pod === undefined) this.forward.leadTo(pod?.metadata.name);
    if (pod !== undefined && isLive(pod)) this.#logNewExits(pod);
    else if (this.#uid !== this.#accountedUid) this.#reportLostPod();
  }

  #reportLostPod(): void {
    this.#accountedUid = this.#uid;
    this.log.event('warn', 'pod-lost');
    this.#context.note(
      `The pod of ${this.id} disappeared, and splitbrain did not delete it: it was evicted, someone else ` +
        'deleted it, or its labels changed.',
    );
  }

  #logNewExits(pod: Pod): void {
    for (const [container, exits] of countExits(pod)) {
      if (exits <= (this.#exits.get(container) ?? 0)) continue;
      this.#exits.set(container, exits);
      const { state, lastState } = pod.status.containerStatuses?.find(({ name }) => name === container) ?? {};
      const exitState = state?.terminated === undefined ? lastState : state;
      this.log.ended('error', describeState(exitState), { container });
    }
  }

  /** Resolves when the kubelet has seen the pod's containers end. A node that has no running pod is down already. */
  async kill(): Promise<void> {
    await this.#awaitPod();
    const { pod } = this;
    if (pod !== undefined) await this.#delete(pod);
    this.#isKilled = true;
    this.forward.leadTo(undefined);
  }

  async release(): Promise<void> {
    this.#isKilled = false;
    this.update();
    await this.#awaitPod();
  }

  /** Ends the copying of logs. */
  async collect(): Promise<void> {
    this.#collected.abort();
    await Promise.all(this.#logCopies);
  }

  async #delete(pod: Pod): Promise<void> {
    const { pods, stopped } = this.#context;
    const { name, uid } = pod.metadata;
    this.#accountedUid = uid;
    const { ok, reason } = await pods.delete(pod);
    if (!ok) {
      this.#accountedUid = undefined;
      throw new HarnessError(`the pod ${name} could not be deleted: ${reason}`);
    }
    if (!(await pods.until(() => this.pod?.metadata.uid !== uid, ENDING_MS, stopped)))
      throw new HarnessError(
        `the pod ${name} was deleted, but splitbrain could not confirm that its containers exited`,
      );
  }

  async #awaitPod(): Promise<void> {
    const { pods, stopped } = this.#context;
    await pods.until(() => this.whyNotRunning === undefined, REPLACEMENT_MS, stopped);
  }
}

function countExits({ status }: Pod): Map<string, number> {
  return new Map(
    status.containerStatuses?.map(({ name, restartCount, state, lastState }) => {
      // A container's count of restarts grows only when it runs again.
      const isDown = state.running === undefined && (state.terminated ?? lastState?.terminated) !== undefined;
      return [name, restartCount + Number(isDown)];
    }),
  );
}
