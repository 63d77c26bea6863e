/**
 * Redis in the simulator. Its INFO tells of the real machine and its memory allocator, and clients ask for it whenever
 * they connect. Those fields get constants. All others, such as version, policy and keyspace, repeat anyway.
 */
import { DataDirectory } from '../../platform/process/data-directory.ts';
import type { ServerKind } from '../database.ts';

const SECTION = /^(?:txt:)?# (?:Server|Clients|Memory|Persistence|Threads|Stats|Replication|CPU)\r\n/;
const MEBIBYTE = 2 ** 20;
const CONSTANTS: readonly (readonly [RegExp, string | number])[] = [
  [/^os$/, 'Linux'],
  [/^executable$/, 'redis-server'],
  [/^total_system_memory$/, 8192 * MEBIBYTE],
  [/^total_system_memory_human$/, '8.00G'],
  [/^used_memory.*_human$/, '1.00M'],
  [/^used_memory.*_perc$/, '100.00%'],
  [/^used_memory(?!.*_time$)/, MEBIBYTE],
  [/^(?:allocator|rss|mem)_.*ratio$/, '1.00'],
  [/^(?:allocator_|rss_|mem_(?!allocator)|gcc_version|redis_build_id)/, 0],
  // These depend on the true lengths of earlier responses to INFO.
  [/^(?:total_net_output|instantaneous_output|client_recent_max|reply_buffer|io_thread_\d)/, 0],
];

export const SIMULATION: ServerKind = {
  stopSignal: 'SIGTERM',
  install({ settings, initialData }, { directory, dataPath }) {
    const allSettings = Object.entries({
      ...settings,
      bind: '127.0.0.1',
      port: 6379,
      dir: dataPath,
      daemonize: 'no',
      'io-threads': 1,
      'jemalloc-bg-thread': 'no',
    });
    const args = allSettings.flatMap(([name, value]) => [`--${name}`, String(value)]);
    const data = new DataDirectory(directory, undefined);
    return { args, data, template: data.read(initialData) };
  },
  rewriteOutput: rewriteInfo,
};

/** Replaces the varying fields in each reply to INFO, and corrects the length in the reply's header. */
function rewriteInfo(bytes: Buffer): Buffer {
  if (!bytes.includes('# ')) return bytes;
  const text = bytes.toString('latin1');
  const blob = /^([$=])(\d+)\r\n/gm;
  let rewritten = '';
  let copied = 0;
  for (let found; (found = blob.exec(text)) !== null;) {
    const start = blob.lastIndex;
    blob.lastIndex += Number(found[2]);
    const content = text.slice(start, blob.lastIndex);
    if (!SECTION.test(content) || blob.lastIndex > text.length) continue;
    const info = content.replaceAll(/^(\w+):.*/gm, (line, name: string) => {
      const constant = CONSTANTS.find(([names]) => names.test(name));
      return constant === undefined ? line : `${name}:${constant[1]}`;
    });
    rewritten += `${text.slice(copied, found.index)}${found[1]}${info.length}\r\n${info}`;
    copied = blob.lastIndex;
  }
  return copied === 0 ? bytes : Buffer.from(rewritten + text.slice(copied), 'latin1');
}
