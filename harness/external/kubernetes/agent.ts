/**
 * A shell in a pod's network that keeps one chain of firewall rules for one run. It is a single `kubectl exec` for the
 * pod's whole life, so a fault or a probe starts no process on this machine.
 *
 * Rules would outlive the shell. So the shell removes its chain when its input ends, as it does when the harness is
 * killed, and when it has heard nothing for a while. The chain is named after the run and the shell's process. By that
 * name, a new shell tells the chains of dead runs, which it removes, from that of a live run.
 */
import { isIPv6 } from 'node:net';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { oneAtATime, within } from '../../base/settle.ts';
import { printable } from '../../base/words.ts';
import type { Kubectl } from '../../platform/kubectl.ts';

/** The shell gives up after this much silence. */
export const SILENCE_MS = 30_000;
const HEARTBEAT_MS = 5000;
const ANSWER_MS = 20_000;

/**
 * Its arguments are the run's name and the firewall programs. Each line of input calls one of its functions, for the
 * method of `Agent` with the same name (`change` for `treat`). Each answer ends with the line `= <status>`.
 */
const SCRIPT = `set -f; trap '' HUP PIPE
run=$1; own=$1-$$; shift; tables=$*
remove() { $1 -w -D INPUT -j $2; $1 -w -F $2; $1 -w -X $2; ! $1 -w -S $2; } > /dev/null 2>&1
clean() {
  for table in $tables; do
    rules=$($table -w -S) || return
    for chain in $(echo "$rules" | sed -n 's/^-N \\(splitbrain-[0-9a-f]*-[0-9]*\\)$/\\1/p'); do
      owner=\${chain%-*}
      if [ $owner != $run ] && grep -q $owner /proc/\${chain##*-}/cmdline 2> /dev/null; then echo busy; return; fi
      remove $table $chain || return
      echo removed
    done
  done
}
open() { for table in $tables; do $table -w -N $own && $table -w -I INPUT -j $own || return; done; }
close() { for table in $tables; do remove $table $own || return; done; }
rules() { while [ $# -gt 0 ]; do echo "$1 $own -s $2 -j $3"; shift 3; done; }
change() {
  table=$1; shift
  if command -v $table-restore > /dev/null; then { echo '*filter'; rules "$@"; echo COMMIT; } | $table-restore -w -n
  else rules "$@" | while read -r rule; do $table -w $rule || exit; done; fi
}
knock() { port=$1; shift; for ip; do nc -w 1 $ip $port > /dev/null 2>&1 & done; }
count() { for table in $tables; do $table -w -v -S $own || return; done; }
while order=$(timeout ${SILENCE_MS / 1000} head -n 1) && [ -n "$order" ]; do $order < /dev/null 2>&1; echo "= $?"; done
close`;

/** What happens to the packets from an address. Both kinds of rule count them. */
export type Treatment = 'DROP' | 'RETURN';

export interface AgentPlace {
  readonly pod: string;
  readonly container: string;
  readonly ips: readonly string[];
  /** `splitbrain-` and eight hexadecimal digits. */
  readonly run: string;
}

/** The programs that make rules for these addresses. */
export function listFirewallPrograms(ips: readonly string[]): string[] {
  return [...new Set(ips.map((ip) => (isIPv6(ip) ? 'ip6tables' : 'iptables')))];
}

export class Agent {
  /** Resolves to the reason when the shell can no longer be reached. */
  readonly ended: Promise<string>;
  readonly #pod: string;
  readonly #tables: readonly string[];
  readonly #end = new AbortController();
  readonly #inTurn = oneAtATime();
  readonly #input = Promise.withResolvers<NodeJS.WritableStream>();
  #onLine: (line: string) => void = () => undefined;
  #rules: ReadonlyMap<string, Treatment> = new Map();

  constructor(kubectl: Kubectl, { pod, container, ips, run }: AgentPlace) {
    this.#pod = pod;
    this.#tables = listFirewallPrograms(ips);
    const shell = ['sh', '-c', SCRIPT, 'sh', run, ...this.#tables];
    const args = ['exec', pod, `--container=${container}`, '--stdin', '--', ...shell];
    const heartbeat = setInterval(() => void this.#runCommand(['true']).catch(() => undefined), HEARTBEAT_MS);
    this.ended = kubectl
      .follow(args, (line) => this.#onLine(line), this.#end.signal, this.#input.resolve)
      .then(({ reason }) => reason)
      .finally(() => {
        clearInterval(heartbeat);
        this.#end.abort();
      });
  }

  get hasEnded(): boolean {
    return this.#end.signal.aborted;
  }

  /** Removes the chains of dead runs. Tells whether there were any, and whether a live run has one. */
  async clean(): Promise<{ readonly removed: boolean; readonly isBusy: boolean }> {
    const lines = await this.#runCommand(['clean']);
    return { removed: lines.includes('removed'), isBusy: lines.includes('busy') };
  }

  async open(): Promise<void> {
    await this.#runCommand(['open']);
  }

  /** Makes these the only rules of the chain. A new rule is in place before the old one goes. */
  async treat(wanted: ReadonlyMap<string, Treatment>): Promise<void> {
    const added = [...wanted].filter(([ip, treatment]) => this.#rules.get(ip) !== treatment);
    const removed = [...this.#rules].filter(([ip, treatment]) => wanted.get(ip) !== treatment);
    const changes = [...added.map((rule) => ['-A', ...rule]), ...removed.map((rule) => ['-D', ...rule])];
    for (const table of this.#tables) {
      const tableChanges = changes.filter(([, ip]) => listFirewallPrograms([ip]).includes(table));
      if (tableChanges.length > 0) await this.#runCommand(['change', table, ...tableChanges.flat()]);
    }
    this.#rules = wanted;
  }

  /** Begins a TCP connection to each address, and does not wait for it. */
  async knock(port: number, ips: readonly string[]): Promise<void> {
    await this.#runCommand(['knock', String(port), ...ips]);
  }

  /** The packets that each rule has met, by treatment and address: `DROP 10.0.0.7`. */
  async count(): Promise<Map<string, number>> {
    const rules = (await this.#runCommand(['count'])).filter((line) => line.startsWith('-A '));
    const field = (rule: string, flag: string): string =>
      rule.split(` ${flag} `).at(1)?.split(/[ /]/)[0] ?? '';
    return new Map(
      rules.map((rule) => [`${field(rule, '-j')} ${field(rule, '-s')}`, Number(field(rule, '-c'))]),
    );
  }

  /** Removes the chain, and ends the shell. Rejects if the chain may still be there. */
  async close(): Promise<void> {
    await this.#runCommand(['close']);
    (await this.#input.promise).end();
    await within(HEARTBEAT_MS, this.ended).catch(() => this.abandon());
  }

  /** Ends kubectl. The shell then removes its chain, if its pod is still there. */
  abandon(): void {
    this.#end.abort();
  }

  /** After any failure the rules are unknown, so the shell is given up. */
  #runCommand(words: readonly string[]): Promise<string[]> {
    return this.#inTurn(async () => {
      const lines: string[] = [];
      const { promise: answered, resolve } = Promise.withResolvers<string | undefined>();
      this.#onLine = (line) => {
        if (!line.startsWith('= ')) lines.push(line);
        else resolve(line === '= 0' ? undefined : `${words[0]} failed: ${printable(lines.join(' '))}`);
      };
      (await this.#input.promise).write(`${words.join(' ')}\n`);
      const failure = await within(ANSWER_MS, Promise.race([answered, this.ended])).catch(messageOf);
      if (failure === undefined) return lines;
      this.abandon();
      throw new HarnessError(`a command failed on the firewall of the pod ${this.#pod}: ${failure}`);
    });
  }
}
