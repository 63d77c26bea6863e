/**
 * The agent: the guest's first process, which makes one system call after another for the host. JavaScript is about a
 * hundred times slower here than on the host, so all decisions are made there.
 */
import { DynamicLibrary, type FunctionSignature, toArrayBuffer } from 'node:ffi';
import { openSync } from 'node:fs';
import { BUFFERS_OFFSET, GATE_CODE, GATE_PORTS, MAILBOX, SPAWN, WORD } from './mailbox.ts';

const SYSTEM_CALL = { mmap: 9n, getpid: 39n, ioperm: 173n };
const PROTECTION = { data: 3n, code: 7n };
const FIXED = { shared: 0x11n, anonymous: 0x32n };
const PAGE_BYTES = 4096;
const CLOCK_MONOTONIC = 1n;
/** No system call writes to an I/O port, so these two functions are machine code. */
const CODE = {
  return: [0xc3],
  // mov edx, edi; out dx, al; inc edx; out dx, al; ret
  passGate: [0x89, 0xfa, 0xee, 0xff, 0xc2, 0xee, 0xc3],
};
/** Enough turns for V8 to compile them before the snapshot, so that no run pays for that. */
const WARM_UP_TURNS = 20_000;
const WARM_UP_SPAWN_EVERY = 500;
const SPAWN_ARGUMENT_LIST = 4;

/** Node's types lack `toFunction`, which takes an address in place of a name. */
interface Library extends DynamicLibrary {
  toFunction(address: bigint, signature: FunctionSignature): (port: number) => void;
}

const libc = new DynamicLibrary('libc.so.6') as Library;
const longs = (count: number): 'int64'[] => Array.from({ length: count }, () => 'int64');
const syscall = libc.getFunction('syscall', { arguments: longs(7), return: 'int64' });
const spawn = libc.getFunction('posix_spawn', { arguments: longs(6), return: 'int32' });
const readClock = libc.getFunction('clock_gettime', { arguments: longs(2), return: 'int32' });
const locateErrno = libc.getFunction('__errno_location', { arguments: [], return: 'pointer' });
const errno = new Int32Array(toArrayBuffer(locateErrno(), Int32Array.BYTES_PER_ELEMENT, false));

function map(address: number, bytes: number, protection: bigint, flags: bigint, file: number): ArrayBuffer {
  const at = syscall(SYSTEM_CALL.mmap, BigInt(address), BigInt(bytes), protection, flags, BigInt(file), 0n);
  if (at !== BigInt(address)) throw new Error(`mmap failed with error ${errno[0]}`);
  return toArrayBuffer(at, bytes, false);
}

const mailboxFile = openSync(process.argv[2], 'r+');
const words = new BigInt64Array(
  map(MAILBOX.address, MAILBOX.bytes, PROTECTION.data, FIXED.shared, mailboxFile),
);
const code = new Uint8Array(map(GATE_CODE.address, PAGE_BYTES, PROTECTION.code, FIXED.anonymous, -1));
const passGate = libc.toFunction(BigInt(GATE_CODE.address), { arguments: ['int32'], return: 'void' });
const clockAddress = BigInt(MAILBOX.address + WORD.seconds * words.BYTES_PER_ELEMENT);
const spawnCall = BigInt(SPAWN);

function takeTurn(port: number): void {
  readClock(CLOCK_MONOTONIC, clockAddress);
  passGate(port);
  if (words[WORD.call] === spawnCall) startProgram();
  else callKernel();
}

function callKernel(): void {
  const at = WORD.arguments;
  const call = words[WORD.call];
  const result = syscall(
    call,
    words[at],
    words[at + 1],
    words[at + 2],
    words[at + 3],
    words[at + 4],
    words[at + 5],
  );
  words[WORD.result] = result === -1n ? BigInt(-errno[0]) : result;
}

function startProgram(): void {
  words[WORD.result] = BigInt(-spawn(...words.subarray(WORD.arguments, WORD.result)));
}

/** V8 discards compiled code at a branch that it has not seen, so some calls fail: their arguments are zeros. */
function warmUp(): void {
  code.set(CODE.return);
  // The C library reads the list of arguments itself.
  words[WORD.arguments + SPAWN_ARGUMENT_LIST] = BigInt(MAILBOX.address + BUFFERS_OFFSET);
  for (let turn = 0; turn < WARM_UP_TURNS; turn++) {
    const usual = turn % 2 === 0 ? SYSTEM_CALL.getpid : SYSTEM_CALL.mmap;
    words[WORD.call] = turn % WARM_UP_SPAWN_EVERY === 0 ? spawnCall : usual;
    takeTurn(0);
  }
}

warmUp();
syscall(SYSTEM_CALL.ioperm, BigInt(GATE_PORTS[0]), BigInt(2 * GATE_PORTS.length), 1n, 0n, 0n, 0n);
code.set(CODE.passGate);
for (let gate = 0; ; gate = 1 - gate) takeTurn(GATE_PORTS[gate]);
