/** Shows every host the same idle machine with one CPU, because libraries record such figures and shed load by them. */
import os from 'node:os';
import hooks from 'node:perf_hooks';
import tty from 'node:tty';
import v8 from 'node:v8';
import type { Host } from '../guard/host.ts';
import type { NetworkHost } from './network/handle.ts';
import { replace } from './replace.ts';

const MIB = 2 ** 20;
const MEMORY = { rss: 128 * MIB, heapTotal: 64 * MIB, heapUsed: 32 * MIB, external: 0, arrayBuffers: 0 };
const FREE_BYTES = 4096 * MIB;
const LOOPBACK = { address: '127.0.0.1', netmask: '255.0.0.0', family: 'IPv4', internal: true };
const STACK_FRAMES = 10;

const stackLimit = { holders: 0, real: STACK_FRAMES };

function returnConstants(holder: object, results: Record<string, unknown>): void {
  for (const [name, result] of Object.entries(results)) replace(holder, name, () => structuredClone(result));
}

function zeroed(figures: unknown): object {
  return JSON.parse(JSON.stringify(figures), (_, value: unknown) =>
    typeof value === 'number' ? 0 : value,
  ) as object;
}

/**
 * Gives stack traces Node's default length, until the returned function is called. Test runners raise it, and programs
 * send stack traces to their clients and databases.
 */
export function holdStackLimit(): () => void {
  if (stackLimit.holders++ === 0) stackLimit.real = Error.stackTraceLimit;
  Error.stackTraceLimit = STACK_FRAMES;
  return () => {
    if (--stackLimit.holders === 0) Error.stackTraceLimit = stackLimit.real;
  };
}

function listInterfaces(host: Host): object {
  const lo = [{ ...LOOPBACK, mac: '00:00:00:00:00:00', cidr: '127.0.0.1/8' }];
  const address = (host as Partial<NetworkHost>).tcp?.lookUp(host.id);
  if (address === undefined) return { lo };
  const mac = [2, 0, ...address.split('.')]
    .map((byte) => Number(byte).toString(16).padStart(2, '0'))
    .join(':');
  const cidr = `${address}/24`;
  return { lo, eth0: [{ address, netmask: '255.255.255.0', family: 'IPv4', internal: false, mac, cidr }] };
}

export function replaceMachine(): void {
  replace(os, 'hostname', (host) => host.id);
  replace(os, 'networkInterfaces', listInterfaces);
  returnConstants(os, {
    availableParallelism: 1,
    cpus: [{ model: 'simulated', speed: 1000, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } }],
    loadavg: [0, 0, 0],
    freemem: FREE_BYTES,
    totalmem: 2 * FREE_BYTES,
    getPriority: 0,
    setPriority: undefined,
  });
  returnConstants(process.memoryUsage, { rss: MEMORY.rss });
  returnConstants(process, {
    memoryUsage: MEMORY,
    availableMemory: FREE_BYTES,
    constrainedMemory: 0,
    cpuUsage: { user: 0, system: 0 },
    threadCpuUsage: { user: 0, system: 0 },
    resourceUsage: zeroed(process.resourceUsage()),
    getActiveResourcesInfo: [],
    _getActiveHandles: [],
    _getActiveRequests: [],
  });
  for (const holder of [performance, hooks])
    returnConstants(holder, { eventLoopUtilization: { idle: 0, active: 0, utilization: 0 } });
  returnConstants(tty, { isatty: false });
  returnConstants(v8, {
    getHeapSpaceStatistics: zeroed(v8.getHeapSpaceStatistics()),
    getHeapStatistics: {
      ...zeroed(v8.getHeapStatistics()),
      total_heap_size: MEMORY.heapTotal,
      used_heap_size: MEMORY.heapUsed,
      total_available_size: FREE_BYTES,
      heap_size_limit: FREE_BYTES,
    },
  });
  returnConstants(performance, { markResourceTiming: undefined });
  returnConstants(hooks.PerformanceObserver.prototype, { observe: undefined });
  replace(hooks, 'monitorEventLoopDelay', () => {
    const histogram = hooks.createHistogram();
    // The mean of an empty histogram is NaN, which libraries take for a blocked event loop.
    histogram.record(1);
    return Object.assign(histogram, { enable: () => true, disable: () => true, reset: () => undefined });
  });
}
