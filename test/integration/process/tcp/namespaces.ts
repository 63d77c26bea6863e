/**
 * Two machines, a and b, and the router between them, each a network namespace of its own. A namespace has no name, and
 * lasts as long as the process that holds it, so nothing outlives the test or touches this machine's network.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

export type Machine = 'a' | 'b';

const SUBNETS = { a: '10.0.1', b: '10.0.2' };
export const ADDRESSES = { a: `${SUBNETS.a}.2`, b: `${SUBNETS.b}.2` };

/** With these, Linux gives up after seconds and not minutes. Older kernels lack the last. */
const SHORT_TIMEOUTS = `cd /proc/sys/net/ipv4
  echo 1 > tcp_syn_retries; echo 3 > tcp_retries2; echo 1 > tcp_orphan_retries
  [ ! -e tcp_syn_linear_timeouts ] || echo 0 > tcp_syn_linear_timeouts`;

export function canCreateNamespaces(): Promise<boolean> {
  const probe = promisify(execFile)('unshare', ['--net', 'ip', 'link', 'add', 'type', 'veth']);
  return probe.then(
    () => true,
    () => false,
  );
}

export class Namespaces implements AsyncDisposable {
  readonly #holders = new Map<Machine | 'router', ChildProcess>();
  readonly #children: ChildProcess[] = [];

  async create(): Promise<void> {
    await this.#hold('router');
    await this.#run('router', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
    for (const machine of ['a', 'b'] as const) await this.#plugIn(machine);
  }

  spawn(place: Machine | 'router', ...command: string[]): ChildProcess {
    return this.#spawn('nsenter', [...this.#enter(place), ...command]);
  }

  /** The router drops what goes to this machine, without an ICMP error. */
  async setReachable(machine: Machine, isReachable: boolean): Promise<void> {
    await this.#run('router', `ip route ${isReachable ? 'del' : 'add'} blackhole ${ADDRESSES[machine]}`);
  }

  /** Gives the machine a kernel that knows no connection. Its old processes are left without a network. */
  async replaceKernel(machine: Machine): Promise<void> {
    await this.#run('router', `ip link del to-${machine}`);
    await this.#plugIn(machine);
  }

  async shortenTimeouts(machine: Machine): Promise<void> {
    await this.#run(machine, SHORT_TIMEOUTS);
  }

  async hasConnections(machine: Machine): Promise<boolean> {
    return (await this.#run(machine, 'ss --no-header --tcp --numeric state connected')) !== '';
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#children.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map((child) => once(child, 'exit')));
  }

  async #plugIn(machine: Machine): Promise<void> {
    const { pid } = await this.#hold(machine);
    const gateway = `${SUBNETS[machine]}.1`;
    const link = `to-${machine}`;
    await this.#run(
      'router',
      `ip link add ${link} type veth peer name eth0 netns ${pid}
       ip address add ${gateway}/24 dev ${link}; ip link set ${link} up`,
    );
    await this.#run(
      machine,
      `ip address add ${ADDRESSES[machine]}/24 dev eth0; ip link set eth0 up; ip route add default via ${gateway}`,
    );
  }

  async #hold(place: Machine | 'router'): Promise<ChildProcess> {
    // Before its first line, the process is still in this machine's namespace.
    const holder = this.#spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
    await once(holder.stdout, 'data');
    this.#holders.set(place, holder);
    return holder;
  }

  #spawn(program: string, words: string[]): ChildProcess {
    const child = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#children.push(child);
    return child;
  }

  #enter(place: Machine | 'router'): string[] {
    return ['--net', '--target', String(this.#holders.get(place).pid)];
  }

  async #run(place: Machine | 'router', script: string): Promise<string> {
    return (await promisify(execFile)('nsenter', [...this.#enter(place), 'sh', '-ec', script])).stdout;
  }
}
