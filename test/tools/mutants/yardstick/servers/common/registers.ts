/** The data that the servers keep: a number under each key. */

export type Command =
  | { readonly type: 'read'; readonly key: string }
  | { readonly type: 'write'; readonly key: string; readonly value: number }
  | { readonly type: 'cas'; readonly key: string; readonly expected: number; readonly value: number };

/** The value for a read, and otherwise whether the command took effect. */
export type Result = number | null | boolean;
export type Registers = Map<string, number>;

export function execute(registers: Registers, command: Command): Result {
  if (command.type === 'read') return registers.get(command.key) ?? null;
  if (command.type === 'cas' && registers.get(command.key) !== command.expected) return false;
  registers.set(command.key, command.value);
  return true;
}
