/** A `MessageChannel` within one host. Libraries use one to yield to the event loop. */
import { EventEmitter } from 'node:events';
import threads from 'node:worker_threads';
import type { Host } from '../guard/host.ts';
import { replace } from './replace.ts';
import { completeLater } from './timers.ts';

type Listener = (event: Event) => void;

class MessagePort extends EventEmitter {
  peer: MessagePort | undefined;
  readonly #host: Host;
  readonly #target = new EventTarget();
  /** Messages wait here until the port is started, which its first listener does. */
  readonly #waiting: unknown[] = [];
  #isStarted = false;
  #onmessage: Listener | null = null;

  constructor(host: Host) {
    super();
    this.#host = host;
    this.#target.addEventListener('message', (event) => this.#onmessage?.(event));
    this.on('newListener', (name) => {
      if (name === 'message') this.start();
    });
  }

  get onmessage(): Listener | null {
    return this.#onmessage;
  }

  set onmessage(listener: Listener | null) {
    this.#onmessage = listener;
    this.start();
  }

  addEventListener(...args: Parameters<EventTarget['addEventListener']>): void {
    this.#target.addEventListener(...args);
    this.start();
  }

  removeEventListener(name: string, listener: Listener): void {
    this.#target.removeEventListener(name, listener);
  }

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.ref();
    for (const data of this.#waiting.splice(0)) this.#receive(data);
  }

  postMessage(data: unknown, transfer?: ArrayBuffer[] | { transfer: ArrayBuffer[] }): void {
    const copy = structuredClone(data, Array.isArray(transfer) ? { transfer } : transfer);
    if (this.peer !== undefined) this.peer.#receive(copy);
  }

  close(): void {
    const { peer } = this;
    if (peer === undefined) return;
    this.peer = undefined;
    this.unref();
    this.#dispatch('close');
    peer.close();
  }

  ref(): void {
    if (this.peer !== undefined) this.#host.handles.add(this);
  }

  unref(): void {
    this.#host.handles.delete(this);
  }

  #receive(data: unknown): void {
    if (this.#isStarted) this.#dispatch('message', data);
    else this.#waiting.push(data);
  }

  #dispatch(name: string, data?: unknown): void {
    completeLater(this.#host, () => {
      this.emit(name, data);
      this.#target.dispatchEvent(Object.assign(new Event(name), { data }));
    });
  }
}

export function replaceMessageChannel(): void {
  for (const holder of [globalThis, threads])
    replace(holder, 'MessageChannel', (host) => {
      const port1 = new MessagePort(host);
      const port2 = new MessagePort(host);
      port1.peer = port2;
      port2.peer = port1;
      return { port1, port2 };
    });
}
