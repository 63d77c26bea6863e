/**
 * A root shell that stays open in a node's container, so that a fault takes only as long as its own commands. It runs
 * one script at a time, and ends when the container stops.
 */
import { randomUUID } from 'node:crypto';
import { Conversation } from './conversation.ts';
import type { ExecResult } from './exec.ts';

/** Time for one script. The slowest scripts wait for a lock of the packet filter. */
const SCRIPT_MS_MAX = 15_000;

export class Shell extends Conversation {
  /** Stops at the first failing command. Rejects with a HarnessError if the shell ends or stays silent. */
  async run(script: string): Promise<ExecResult> {
    const mark = randomUUID();
    this.write(`( set -e\n${script}\n) </dev/null 2>&1; printf '\\n%s %d\\n' ${mark} $?\n`);
    const deadline = performance.now() + SCRIPT_MS_MAX;
    const lines: string[] = [];
    for (;;) {
      const line = await this.next(deadline);
      if (line.startsWith(`${mark} `)) {
        return { exitCode: Number(line.slice(mark.length + 1)), output: lines.join('\n').trim() };
      }
      lines.push(line);
    }
  }
}
