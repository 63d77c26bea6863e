/**
 * The guest boots once, and each run starts from its snapshot: a file with its memory, which runs map and share, and a
 * small file with the state of its devices. The snapshot has not seen the users' images, so it outlives their changes.
 *
 * A second boot gives the same snapshot. For that, a breakpoint of QEMU's debugger stops the guest. Any other stop is a
 * race between two threads of QEMU, one of which takes the stopping processor for idle and advances the clock.
 */
import { once } from 'node:events';
import { rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { HarnessError, messageOf } from '../../../base/errors.ts';
import type { JsonObject } from '../../../base/json.ts';
import { GATE_CODE } from './mailbox.ts';
import { FD, type Hardware, Qemu } from './qemu.ts';
import { quoted } from '../../../base/shell.ts';

const FILES = { memory: 'memory', devices: 'devices' };
/** Despite its name, it needs no Xen. A migration would use a thread that QEMU's recording does not allow. */
const SAVE_DEVICES = 'xen-save-devices-state';
/** That command writes neither of these two sections of a migration. */
const LOAD_FLAGS = [
  ...['-incoming', 'defer'],
  ...['-global', 'migration.send-configuration=off', '-machine', 'suppress-vmdesc=on'],
];

interface MonitorMessage {
  readonly return?: unknown;
  readonly error?: { readonly desc: string };
  readonly event?: string;
  readonly data?: { readonly status?: string };
}

/** QEMU's machine protocol, QMP. */
class Monitor {
  readonly #qemu: Qemu;
  readonly #lines: AsyncIterator<string, undefined>;

  constructor(qemu: Qemu) {
    this.#qemu = qemu;
    this.#lines = createInterface(qemu.connect(FD.monitor))[Symbol.asyncIterator]();
  }

  execute(command: string, parameters: JsonObject = {}): Promise<void> {
    this.send(command, parameters);
    return this.await((message) => 'return' in message);
  }

  send(command: string, parameters: JsonObject = {}): void {
    this.#qemu.connect(FD.monitor).write(JSON.stringify({ execute: command, arguments: parameters }));
  }

  async await(isWanted: (message: MonitorMessage) => boolean): Promise<void> {
    for (;;) {
      const { value } = await this.#lines.next().catch(() => this.#qemu.failure);
      const message = JSON.parse(value ?? (await this.#qemu.failure)) as MonitorMessage;
      if (message.error !== undefined)
        throw new HarnessError(`QEMU cannot use a snapshot: ${message.error.desc}`);
      if (isWanted(message)) return;
    }
  }
}

/** Sends a packet of GDB's remote protocol. */
function sendToDebugger(qemu: Qemu, packet: string): void {
  const checksum = Buffer.from(packet).reduce((sum, byte) => (sum + byte) & 0xff, 0);
  qemu
    .connect(FD.debugger)
    .resume()
    .write(`+$${packet}#${checksum.toString(16).padStart(2, '0')}`);
}

/** Boots the guest, and saves it in the directory. The guest sees its first window, and zeros in all others. */
export async function takeSnapshot(
  hardware: Hardware,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  const windows = hardware.windows.map((window, at) => {
    if (at === 0) return window;
    const file = join(directory, `window${at}`);
    writeFileSync(file, '');
    truncateSync(file, window.bytes);
    return { ...window, file };
  });
  const flags = ['-chardev', `socket,id=debugger,fd=${FD.debugger}`, '-gdb', 'chardev:debugger'];
  const memoryFile = join(directory, FILES.memory);
  const qemu = new Qemu({ ...hardware, windows }, { memoryFile, savesMemory: true, seed: 1, flags });
  const save = async (): Promise<void> => {
    const monitor = new Monitor(qemu);
    await monitor.execute('qmp_capabilities');
    sendToDebugger(qemu, `Z1,${GATE_CODE.breakpoint.toString(16)},1`);
    sendToDebugger(qemu, 'c');
    await monitor.await(({ event }) => event === 'STOP');
    await monitor.execute(SAVE_DEVICES, { filename: join(directory, FILES.devices), live: false });
  };
  const stopped = async (): Promise<never> => {
    if (!signal.aborted) await once(signal, 'abort');
    throw new HarnessError('the guest has not finished booting');
  };
  await Promise.race([save(), stopped()]).finally(() => qemu.close());
  for (const { file } of windows.slice(1)) rmSync(file);
}

/** Resolves with a guest that runs, and is about to reach its first gate. */
export async function restoreSnapshot(hardware: Hardware, directory: string, seed: number): Promise<Qemu> {
  const memoryFile = join(directory, FILES.memory);
  const qemu = new Qemu(hardware, { memoryFile, savesMemory: false, seed, flags: LOAD_FLAGS });
  try {
    const monitor = new Monitor(qemu);
    await monitor.execute('qmp_capabilities');
    await monitor.execute('migrate-set-capabilities', {
      capabilities: [{ capability: 'events', state: true }],
    });
    monitor.send('migrate-incoming', { uri: `exec:cat ${quoted(join(directory, FILES.devices))}` });
    await monitor.await(({ data }) => data?.status === 'completed');
    // QEMU does not respond while the guest stands at a gate.
    monitor.send('cont');
    return qemu;
  } catch (error) {
    await qemu.close();
    throw new HarnessError(
      `cannot start a guest: ${messageOf(error)}\nIf its snapshot is damaged, remove ${directory}`,
    );
  }
}
