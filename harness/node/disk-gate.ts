/**
 * The gate that every file operation of a real node passes. The gate delays operations and makes them fail like a
 * faulty disk. After a power failure, no operation completes.
 *
 * An injected error comes before the write. That matches a failed fsync, after which the kernel marks the pages as
 * clean and their content is lost (durable-file.ts). The trade-off: no failed write leaves half of its data behind.
 */
import type { DiskOperation, DiskTrouble } from './fault-state.ts';
import type { Random } from '../base/random.ts';
import { sleep } from '../base/time.ts';

/** Operations on a file. All except `read` change the file durably. */
export type FileOperation = 'read' | 'sync' | 'replace' | 'remove';

export interface DiskGateOptions {
  readonly trouble: () => DiskTrouble;
  readonly random: Random;
  /** Called before the program receives an answer. A slow node spends its time here. */
  readonly beforeEvent: () => void;
}

export class DiskGate {
  readonly #options: DiskGateOptions;
  #isCut = false;

  constructor(options: DiskGateOptions) {
    this.#options = options;
  }

  get isFull(): boolean {
    return this.#options.trouble().full === true;
  }

  /** Call before an operation. Rejects with the injected error, if any. Never settles after a power failure. */
  async enter(operation: FileOperation, path: string): Promise<void> {
    const { trouble, random } = this.#options;
    const { slowMs = 0 } = trouble();
    if (slowMs > 0) await sleep(slowMs);
    await this.#hangIfCut();
    const error = pickInjectedError(trouble(), operation, path, random);
    if (error !== undefined) throw error;
  }

  /** Call before the program receives the answer. Never settles after a power failure. */
  async leave(): Promise<void> {
    await this.#hangIfCut();
    this.#options.beforeEvent();
  }

  /** Simulates a power failure. Only writes that were already passed to the kernel can still reach the file. */
  cut(): void {
    this.#isCut = true;
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  async #hangIfCut(): Promise<void> {
    if (this.#isCut) await new Promise(() => undefined);
  }
}

export type SystemError = Error & { readonly code: string };

/** The error to inject, if any. A durable change is a write and a sync, but gets only one random draw. */
function pickInjectedError(
  { full = false, failing = 0, failingOn }: DiskTrouble,
  operation: FileOperation,
  path: string,
  random: Random,
): SystemError | undefined {
  if (full && (operation === 'sync' || operation === 'replace'))
    return systemError('ENOSPC', `write '${path}'`);
  const steps = listDiskOperations(operation);
  const step = steps.find((candidate) => failingOn === undefined || failingOn.includes(candidate));
  if (step === undefined || failing === 0 || !random.chance(failing)) return undefined;
  return systemError('EIO', `${step} '${path}'`);
}

const REASONS = { ENOSPC: 'no space left on device', EIO: 'i/o error', EMFILE: 'too many open files' };

export function systemError(code: keyof typeof REASONS, what: string): SystemError {
  return Object.assign(new Error(`${code}: ${REASONS[code]}, ${what}`), { code });
}

export function listDiskOperations(operation: FileOperation): readonly DiskOperation[] {
  return operation === 'read' ? ['read'] : ['write', 'sync'];
}
