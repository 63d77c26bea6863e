/** Bugs in the quorum store. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'write-retried-with-new-version',
    target: 'quorum',
    mistake: 'A coordinator whose write reaches no majority in time begins it again, with a new version.',
    breaks: 'The first attempt has taken effect, so its value returns after another write has replaced it.',
    after: 'an internal retry of a write that is not idempotent',
    patch: [
      {
        file: 'quorum/server.ts',
        find: "() => reply.giveUp('no quorum for the write'),",
        replace: "() => handleCommand({ type: 'write', key, value }, { ...reply, refuse: reply.giveUp }),",
      },
    ],
    witness: {
      options: '--time-limit 2100ms --rate 300 --concurrency 160',
      faults: [
        {
          family: 'slow-link',
          kind: 'n1',
          parameters: { delayMs: 100, nodes: ['n1'] },
          start: 100,
          end: 1000,
        },
        { family: 'partition', kind: 'n2>n1/n3>n1', start: 700, end: 2000 },
      ],
    },
  },
  {
    name: 'unreadable-log-taken-as-empty',
    target: 'quorum',
    mistake: 'Recovery takes any error in reading the log to mean that there is no log yet.',
    breaks: 'A node that restarts while its disk fails comes back empty, and still counts for a majority.',
    after: 'Ganesan and others, "Redundancy Does Not Imply Fault Tolerance" (2017): mishandled read errors',
    patch: [
      {
        file: 'common/wal.ts',
        find: "  for (const line of fs.existsSync(FILE) ? fs.readFileSync(FILE, 'utf8').split('\\n') : []) {",
        replace:
          "  let text = '';\n  try {\n    text = fs.readFileSync(FILE, 'utf8');\n  } catch {}\n" +
          "  for (const line of text.split('\\n')) {",
      },
    ],
    witness: {
      options: '--time-limit 2s --rate 60 --concurrency 20',
      faults: [
        {
          family: 'disk',
          kind: 'failing-reads',
          aim: 'n1-n2',
          parameters: { trouble: { failing: 1, failingOn: ['read'] } },
          start: 700,
          end: 1500,
        },
        { family: 'kill', kind: 'n1-n2', start: 900, end: 1000 },
      ],
    },
  },
  {
    name: 'log-rewritten-in-place',
    target: 'quorum',
    mistake: 'A node truncates its log and writes it again, instead of renaming a new file over it.',
    breaks: 'A node that fails between the truncation and the write loses all its versions.',
    after: 'Pillai and others, "All File Systems Are Not Created Equal" (2014): updates that are not atomic',
    patch: [
      { file: 'common/wal.ts', find: "fs.openSync(NEW_FILE, 'w')", replace: "fs.openSync(FILE, 'w')" },
      { file: 'common/wal.ts', find: '    fs.renameSync(NEW_FILE, FILE);\n', replace: '' },
    ],
    witness: {
      options: '--time-limit 2s --rate 30 --concurrency 80',
      faults: [
        { family: 'disk', kind: 'full', aim: 'all', start: 900, end: 1400 },
        { family: 'kill', kind: 'all', start: 900, end: 1000 },
      ],
    },
  },
  {
    name: 'version-reused-after-crash',
    target: 'quorum',
    mistake: 'A coordinator sends a new version to the other nodes before it has stored that version itself.',
    breaks:
      'It crashes in between, and later gives the same version to another value. The replicas then disagree, and ' +
      'no read repairs them.',
    after: 'a writer that forgets in a crash which version numbers it has used',
    patch: [
      {
        file: 'quorum/server.ts',
        find: 'new Map([[SELF, handleRequest(request).version]])',
        replace: 'new Map()',
      },
      {
        file: 'quorum/server.ts',
        find: '  rounds.set(id, round);\n  sendRequests(id, round);',
        replace:
          '  rounds.set(id, round);\n  sendRequests(id, round);\n' +
          '  versions.set(SELF, handleRequest(request).version);',
      },
    ],
    witness: {
      options: '--time-limit 5s --rate 150 --concurrency 640',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 2000 },
        { family: 'disk', kind: 'full', aim: 'n1', start: 200, end: 300 },
        { family: 'disk', kind: 'full', aim: 'n1', start: 500, end: 600 },
        { family: 'disk', kind: 'full', aim: 'n1', start: 800, end: 900 },
        { family: 'disk', kind: 'full', aim: 'n1', start: 1100, end: 1200 },
        { family: 'disk', kind: 'full', aim: 'n1', start: 1400, end: 1500 },
        { family: 'disk', kind: 'full', aim: 'n1', start: 1700, end: 1800 },
        { family: 'kill', kind: 'n2', start: 1900, end: 4300 },
      ],
    },
  },
];
