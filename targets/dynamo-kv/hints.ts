/**
 * Hinted handoff: with sloppy quorums, a node accepts versions in place of an owner that does not answer. It keeps them
 * in a journal of its own, as hints, and offers them to the owner until the owner has confirmed them.
 */
import { equal } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { DurableState, markOf } from '../lib/storage/durable-state.ts';
import { eraOf } from './dots.ts';
import { hasSpread, nameOf, piecesOf, without, type Join, type Versions } from './versions.ts';

const FILE = 'hints.journal';
const PAUSE_MS = 300;

export type Hint = { readonly owner: NodeId; readonly key: string; readonly versions: Versions };

/** Adds versions to a hint, and removes those with the names in `gone`. */
type Change = Hint & { readonly gone?: readonly string[] };

type Send = (hint: Hint) => Promise<boolean>;

export class Hints {
  readonly #context: NodeContext;
  readonly #join: Join;
  readonly #state: DurableState;
  readonly #hints = new Map<string, Hint>();

  constructor(context: NodeContext, join: Join) {
    this.#context = context;
    this.#join = join;
    this.#state = new DurableState(context.disk, FILE, () => this.#image());
  }

  recover(): Promise<void> {
    return this.#state.recover((record) => this.#apply(record as Change));
  }

  get size(): number {
    return this.#hints.size;
  }

  held(key: string): Versions {
    const { id, peers } = this.#context;
    return [id, ...peers]
      .map((owner) => this.#hints.get(hintKey(owner, key))?.versions ?? [])
      .reduce(this.#join);
  }

  hold(owner: NodeId, key: string, versions: Versions): void {
    if (versions.length > 0) this.#record({ owner, key, versions });
  }

  /** Drops the versions that are too old for this era. Only a node that has missed rounds has any (rounds.ts). */
  dropOld(era: number): void {
    for (const hint of [...this.#hints.values()])
      this.forget({ ...hint, versions: hint.versions.filter(({ dot }) => hasSpread(eraOf(dot[0]), era)) });
  }

  durable(): Promise<void> {
    return this.#state.durable();
  }

  /** Returns a function that tells whether everything so far has reached the disk. */
  mark(): () => boolean {
    return markOf(this.#state);
  }

  hasOlderThan(era: number): boolean {
    return [...this.#hints.values()].some(({ versions }) => versions.some(({ dot }) => eraOf(dot[0]) < era));
  }

  async run(send: Send): Promise<void> {
    await this.handOver(send);
    this.#context.timers.after(PAUSE_MS, () => void this.run(send));
  }

  /** Offers each hint once. True if all were confirmed. */
  async handOver(send: Send): Promise<boolean> {
    const owners = new Set([...this.#hints.values()].map(({ owner }) => owner));
    return !(await Promise.all([...owners].map((owner) => this.#offer(owner, send)))).includes(false);
  }

  /** Offers one hint after another, as long as the owner answers. */
  async #offer(to: NodeId, send: Send): Promise<boolean> {
    for (const [slot] of [...this.#hints].filter(([, { owner }]) => owner === to)) {
      // The hint may have changed during the wait for an earlier one.
      const hint = this.#hints.get(slot);
      if (hint === undefined) continue;
      if (!(await this.deliver(hint, () => send(hint)))) return false;
      this.#context.failPoint('hint-delivered');
    }
    return true;
  }

  /** Sends the hint, and forgets it once the owner has confirmed it. Returns whether the owner confirmed. */
  protected async deliver(hint: Hint, send: () => Promise<boolean>): Promise<boolean> {
    const isConfirmed = await send();
    const slot = hintKey(hint.owner, hint.key);
    const unsent = without(this.#hints.get(slot)?.versions ?? [], hint.versions);
    if (isConfirmed) this.forget(hint);
    sometimes(isConfirmed && unsent.length > 0, 'a hint grows while it is delivered');
    const kept = this.#hints.get(slot)?.versions ?? [];
    always(without(unsent, kept).length === 0, 'a hint keeps unsent versions');
    return isConfirmed;
  }

  /** Forgets the versions of a hint. Versions that have arrived since then stay. */
  protected forget({ owner, key, versions }: Hint): void {
    if (versions.length > 0) this.#record({ owner, key, versions: [], gone: versions.map(nameOf) });
  }

  #record(change: Change): void {
    this.#apply(change);
    this.#state.record(change);
  }

  #apply({ owner, key, versions: added, gone }: Change): void {
    const slot = hintKey(owner, key);
    const goneNames = new Set(gone);
    const joined = this.#join(this.#hints.get(slot)?.versions ?? [], added);
    const versions = joined.filter((version) => !goneNames.has(nameOf(version)));
    if (versions.length > 0) this.#hints.set(slot, { owner, key, versions });
    else this.#hints.delete(slot);
  }

  #image(): Hint[] {
    const hints = [...this.#hints.values()];
    const image = hints.flatMap((hint) => piecesOf(hint.versions).map((versions) => ({ ...hint, versions })));
    const rebuilt = new Hints(this.#context, this.#join);
    for (const hint of image) rebuilt.#apply(hint);
    always(equal([...rebuilt.#hints.values()], hints), 'a shortened journal rebuilds the hints');
    return image;
  }
}

function hintKey(owner: NodeId, key: string): string {
  return `${owner} ${key}`;
}
