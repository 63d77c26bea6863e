/**
 * The selected pods as the cluster reports them now, and the two ways in which splitbrain changes one. A single
 * `kubectl get --watch` serves all nodes, so no step of a test has to ask for a pod.
 */
import { EventEmitter, once } from 'node:events';
import { tryParseJson } from '../../base/attempt.ts';
import { HarnessError, messageOf } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';
import { sleep, startTimer } from '../../base/time.ts';
import type { Answer, Kubectl } from '../../platform/kubectl.ts';
import type { Pod } from './pod.ts';

const RETRY_MS = 1000;

export class SelectedPods {
  readonly kubectl: Kubectl;
  readonly selector: string;
  /** By uid. */
  readonly #pods = new Map<string, Pod>();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  /** Present while the watch is broken and the cluster does not answer. */
  #failure: string | undefined;
  #serverPath: Promise<string> | undefined;

  constructor(kubectl: Kubectl, selector: string) {
    this.kubectl = kubectl;
    this.selector = selector;
  }

  get all(): Pod[] {
    return [...this.#pods.values()];
  }

  get(uid: string | undefined): Pod | undefined {
    return this.#pods.get(uid ?? '');
  }

  /** Asks for all pods. What the watch tells meanwhile takes precedence. */
  async list(): Promise<void> {
    const before = new Map(this.#pods);
    const { ok, stdout, reason } = await this.kubectl.call(this.#query);
    if (!ok) throw new HarnessError(`kubectl cannot list the pods with ${this.selector}: ${reason}`);
    const { items } = JSON.parse(stdout) as { items: Pod[] };
    const listed = new Map(items.map((pod) => [pod.metadata.uid, pod]));
    for (const uid of new Set([...before.keys(), ...listed.keys()]))
      if (this.#pods.get(uid) === before.get(uid)) this.#set(uid, listed.get(uid));
    this.#changes.emit('change');
  }

  /** Calls `changed` after every change, until the signal aborts. */
  async watch(changed: () => void, signal: AbortSignal): Promise<void> {
    this.#changes.on('change', changed);
    const args = [...this.#query, '--watch', '--output-watch-events'];
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const failed = new AbortController();
      const watched = this.kubectl.follow(
        args,
        (line) => this.#take(line),
        AbortSignal.any([signal, failed.signal]),
      );
      // A new watch does not tell which pods went away while there was none.
      if (!isFirst) this.#failure = await this.list().then(() => undefined, messageOf);
      if (this.#failure !== undefined) failed.abort();
      await watched;
      await sleep(RETRY_MS, signal);
    }
  }

  /** Throws if the cluster no longer answers. Clients then fail for a reason that is not the system's. */
  requireContact(): void {
    if (this.#failure !== undefined) throw new HarnessError(this.#failure);
  }

  /** Waits until the pods meet the condition, the time is up, or the signal aborts. Returns whether they meet it. */
  async until(condition: () => boolean, withinMs: number, signal: AbortSignal): Promise<boolean> {
    const late = new AbortController();
    const cancel = startTimer(withinMs, () => late.abort());
    const over = AbortSignal.any([late.signal, signal]);
    while (!condition() && !over.aborted)
      await once(this.#changes, 'change', { signal: over }).catch(() => undefined);
    cancel();
    return condition();
  }

  /**
   * Deletes this very pod, and never its replacement of the same name. One second is the shortest grace period. With
   * none, the cluster would forget the pod at once, while its program goes on beside the replacement.
   */
  delete(pod: Pod): Promise<Answer> {
    const options = { gracePeriodSeconds: 1, preconditions: { uid: pod.metadata.uid } };
    return this.#send('delete', pod, '', { apiVersion: 'v1', kind: 'DeleteOptions', ...options });
  }

  /** `kubectl debug` cannot name the pod by uid, and its older versions cannot set the container's user. */
  addContainer(pod: Pod, container: JsonObject): Promise<Answer> {
    // Without a version, a change of the pod's status is no conflict.
    const metadata = { ...pod.metadata, resourceVersion: undefined };
    const spec = { ...pod.spec, ephemeralContainers: [...(pod.spec.ephemeralContainers ?? []), container] };
    return this.#send('replace', pod, '/ephemeralcontainers', { ...pod, metadata, spec });
  }

  async #send(verb: string, { metadata }: Pod, part: string, body: object): Promise<Answer> {
    // `--raw` drops the path in the server's address, by which gateways tell their clusters apart.
    this.#serverPath ??= this.kubectl
      .call(['config', 'view', '--minify', '--output=jsonpath={.clusters[0].cluster.server}'])
      .then(({ stdout }) => URL.parse(stdout.trim())?.pathname.replace(/^[^/].*|\/$/, '') ?? '');
    const path = `${await this.#serverPath}/api/v1/namespaces/${this.kubectl.namespace}/pods/${metadata.name}${part}`;
    return this.kubectl.call([verb, `--raw=${path}`, '--filename=-'], JSON.stringify(body));
  }

  get #query(): string[] {
    return ['get', 'pods', `--selector=${this.selector}`, '--output=json'];
  }

  #take(line: string): void {
    // The last line of a kubectl that was ended may be incomplete.
    const event = tryParseJson(line) as { type: string; object: Pod } | undefined;
    if (event === undefined || !['ADDED', 'MODIFIED', 'DELETED'].includes(event.type)) return;
    this.#set(event.object.metadata.uid, event.type === 'DELETED' ? undefined : event.object);
    this.#changes.emit('change');
  }

  #set(uid: string, pod: Pod | undefined): void {
    if (pod === undefined) this.#pods.delete(uid);
    else this.#pods.set(uid, pod);
  }
}
