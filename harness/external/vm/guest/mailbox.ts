/** What the host and the agent must agree on: the memory that they share, and the ports at which the guest stops. */

/** The agent maps the mailbox at a fixed address, so that the host can put pointers into it. */
export const MAILBOX = { address: 0x1f00_0000_0000, bytes: 4 << 20 };

/** The mailbox begins with these 64-bit words. The buffers that the arguments point to follow at `BUFFERS_OFFSET`. */
export const WORD = { call: 0, arguments: 1, result: 7, seconds: 8, nanoseconds: 9 };
export const BUFFERS_OFFSET = 128;

/** The call with this number is `posix_spawn`. All other numbers are those of Linux's system calls. */
export const SPAWN = -1;

/**
 * Each gate has two I/O ports. A write to the first port tells the host that a result is ready, and a write to the
 * second port lasts until the host opens the gate. The gates take turns, so that the next one is shut in time.
 */
export const GATE_PORTS = [0x500, 0x502];

/** The agent's function that writes to the ports. The snapshot is taken when it first reaches `breakpoint`. */
export const GATE_CODE = { address: 0x1e00_0000_0000, breakpoint: 0x1e00_0000_0002 };
