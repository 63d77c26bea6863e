/** Programs in classic BPF, with which the guest's kernel picks system calls or packets without waking the agent. */
import type { Argument } from './guest.ts';
import { packInts } from './linux.ts';

/** A jump gives the numbers of instructions to skip. */
export type Instruction = readonly [operation: number, operand: number, ifTrue?: number, ifFalse?: number];

export const BPF = {
  loadWord: 0x20,
  loadByte: 0x30,
  /** Loads the length of the IP header as the index. */
  loadHeaderLength: 0xb1,
  loadByteAtIndex: 0x50,
  ifEqual: 0x15,
  ifAnyBit: 0x45,
  return: 0x06,
};

/** `struct sock_fprog` */
export function packFilter(instructions: readonly Instruction[]): Argument {
  const words = instructions.flatMap(([operation, operand, ifTrue = 0, ifFalse = 0]) => [
    operation | (ifTrue << 16) | (ifFalse << 24),
    operand,
  ]);
  return [instructions.length, packInts(...words)];
}
