/**
 * Histories in the forms that editors, consoles, logs and crashes leave. In every format, they are read like the
 * clean text, or refused with an error that names the cause.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { Utf8Converter } from '../../../../../harness/base/read-text.ts';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { holdsHistory, readHistory } from '../../../../../harness/history/formats/read.ts';
import { parseHistory } from '../parse.ts';
import { formatHistory } from '../writers.ts';
import { alone, history } from '../../../checkers/histories.ts';
import { completion, invocation, jsonl } from '../samples.ts';

const HISTORY = history(...alone(0, 'write', 'größer'), ...alone(1, 'read', 'größer'));
const KEYED = history(...alone(0, 'put', 'größer'), ...alone(1, 'get', 'größer')).map(
  (operation): Operation => ({ ...operation, key: 'k' }),
);
const LOG = formatHistory(HISTORY, 'etcd-log');

/** The same history in every format. */
const clean: Readonly<Record<string, string>> = {
  jsonl: formatHistory(HISTORY, 'jsonl'),
  'EDN, a map a line': formatHistory(HISTORY, 'jepsen-edn'),
  'EDN over lines': `[${formatHistory(HISTORY, 'jepsen-edn').replaceAll(' ', '\n  ')}]\n`,
  'JSON, an operation a line': formatHistory(HISTORY, 'jepsen-json'),
  'JSON over lines': `${JSON.stringify(HISTORY, null, 2)}\n`,
  "Jepsen's log": LOG,
  'history.txt': LOG.replaceAll('INFO  jepsen.util - ', ''),
  "Porcupine's log": formatHistory(KEYED, 'porcupine-kv'),
  "Plume's text": 'w(1,1,0,0)\nr(1,1,1,1)\n',
};

type Saved = (text: string) => string | Buffer;

/** Puts a prefix before each line. */
function prefixed(prefix: string): Saved {
  return (text) => text.replaceAll(/^(?=.)/gm, prefix);
}

const TIME = '2024-05-01T10:00:00.1234567Z';

const saved: Readonly<Record<string, Saved>> = {
  'with a byte order mark': (text) => `\ufeff${text}`,
  'in UTF-16': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'in big-endian UTF-16': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'in UTF-16, packed': (text) => gzipSync(Buffer.from(`\ufeff${text}`, 'utf16le')),
  'with line ends of Windows': (text) => text.replaceAll('\n', '\r\n'),
  'with line ends converted twice': (text) => text.replaceAll('\n', '\r\r\n'),
  'with line ends of old Macs': (text) => text.replaceAll('\n', '\r'),
  'without a last line end': (text) => text.trimEnd(),
  'with blank lines': (text) => `\n\n${text.replaceAll('\n', '\n\n')}`,
  'with colours': (text) => text.replaceAll(/^.+$/gm, '\x1b[32m$&\x1b[0m'),
  'with characters without width': (text) => text.replaceAll('\n', '\u200b\n\u2060'),
  'with no-break spaces': (text) => text.replaceAll('\n', '\u00a0\n\u00a0'),
  'with what a power cut leaves': (text) => text + '\0'.repeat(5000),
  'with a title': (text) => `History of run 12, größer\n====\n\n${text}`,
  'from a chat': (text) => `\`\`\`json\n${text}\`\`\`\n`,
  'from Docker Compose': (text) =>
    'Attaching to client-1, node-1\nnode-1    | listening\n' +
    `${String(prefixed('client-1  | ')(text))}client-1 exited with code 0\n`,
  'from Docker with times': prefixed('client-1  | 2024-05-01T10:00:00Z '),
  'from kubectl': prefixed(`[pod/client-0/main] ${TIME} `),
  "from the system's log": prefixed('May  1 10:00:00 host client[123]: '),
  'from the journal': prefixed('2024-05-01T10:00:00+0200 host client[123]: '),
  'from GitHub Actions': (text) => `${TIME} ##[group]Run client\n${String(prefixed(`${TIME} `)(text))}`,
  "from GitHub's command line": prefixed(`test\tRun client\t${TIME} `),
};

function operations(content: string | Uint8Array): readonly Operation[] {
  return parseHistory(content, 'h').history;
}

describe('histories as people save them', () => {
  let directory: string;
  before(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-saved-'))));
  after(() => rmSync(directory, { recursive: true }));

  for (const [title, save] of Object.entries(saved)) {
    it(`should be read ${title} as without, in every format`, async () => {
      for (const [name, text] of Object.entries(clean)) {
        const path = join(directory, 'h');
        writeFileSync(path, save(text));
        assert.deepEqual((await readHistory(path)).history, operations(text), name);
      }
    });
  }

  it('should keep what strings hold', () => {
    for (const value of ['a\u00a0b', 'a\u200bb', '\x1b[31mred', 'a\rb', 'a\\"\u00a0b']) {
      const made = history(...alone(0, 'write', value));
      for (const format of ['jsonl', 'jepsen-edn', 'jepsen-json', 'etcd-log'] as const) {
        const text = `\x1b[0m${formatHistory(made, format).replaceAll('\n', '\u200b\r\n')}`;
        assert.deepEqual(
          operations(text).map((operation) => operation.value),
          [value, value],
        );
      }
    }
  });

  it('should end in a torn line where a recording was killed within a character', () => {
    const bytes = Buffer.from(jsonl(invocation, completion.replace('7', '"ü')));
    const { history: read, notes } = parseHistory(bytes.subarray(0, bytes.indexOf('ü') + 1), 'h');
    assert.deepEqual(read, operations(jsonl(invocation)));
    assert.match(notes.join(), /^line 2 is incomplete/);
  });

  it('should say what was left out', () => {
    const notes = (save: Saved): string =>
      parseHistory(save(jsonl(invocation, completion)), 'h').notes.join();
    assert.equal(notes(String), '');
    assert.equal(
      notes((text) => `${text}\0\0`),
      '2 NUL bytes at the end of the file (typical after a power failure) were skipped',
    );
    assert.equal(
      notes((text) => `Title\n${text}`),
      'skipped lines around the operations: 1',
    );
  });
});

/** The defect, a text with it, and the same text without it. */
const refused: readonly [title: string, bad: string | Buffer, good: string | Buffer, message: RegExp][] = [
  [
    'a Windows code page',
    Buffer.from(clean['EDN, a map a line'] ?? '', 'latin1'),
    clean['EDN, a map a line'] ?? '',
    /^h:1: expected UTF-8, .* another encoding .*: save it as UTF-8$/,
  ],
  [
    'bytes of a code page in a later line',
    Buffer.from(`${LOG}INFO  jepsen.core - größer\n`.replaceAll('größer"', '"'), 'latin1'),
    Buffer.from(`${LOG}INFO  jepsen.core - \n`.replaceAll('größer"', '"'), 'latin1'),
    /^h:5: expected UTF-8, .* another encoding .*: save it as UTF-8$/,
  ],
  [
    'NUL bytes before the end',
    jsonl(invocation, '\0\0', completion),
    jsonl(invocation, completion),
    /^h:2: expected UTF-8, .* another encoding .*: save it as UTF-8$/,
  ],
  [
    'UTF-16 behind UTF-8',
    Buffer.concat([Buffer.from(LOG), Buffer.from(LOG, 'utf16le')]),
    LOG,
    /^h:5: expected UTF-8, .* another encoding .*: save it as UTF-8$/,
  ],
  [
    'UTF-8 behind UTF-16',
    Buffer.concat([Buffer.from(`\ufeff${LOG}`, 'utf16le'), Buffer.from([0, 0xdc, 0, 0xdc])]),
    Buffer.from(`\ufeff${LOG}`, 'utf16le'),
    /^h: expected UTF-8, .* another encoding .*: save it as UTF-8$/,
  ],
  [
    'UTF-32',
    Buffer.concat([Buffer.from([0xff, 0xfe, 0, 0]), Buffer.from('[\0\0\0')]),
    Buffer.concat([Buffer.from([0xff, 0xfe]), Buffer.from(LOG, 'utf16le')]),
    /^h:1: expected UTF-8, .* another encoding/,
  ],
  [
    'UTF-16 without a mark',
    Buffer.from(LOG, 'utf16le'),
    Buffer.from(`\ufeff${LOG}`, 'utf16le'),
    /^h:1: expected UTF-8, or UTF-16 with a byte order mark/,
  ],
  ['NUL bytes alone', '\0\0\0\0\0', `${LOG}\0\0\0\0\0`, /^h:1: expected text, got NUL bytes only/],
  [
    'an unknown prefix',
    String(prefixed('client3> ')(jsonl(invocation, completion))),
    String(prefixed('client3 | ')(jsonl(invocation, completion))),
    /^h:1: not recognised as a history; remove prefixes such as "client3> " before each operation$/,
  ],
  [
    'half a prefix',
    `c | ${invocation}\nc ${completion}\n`,
    `c | ${invocation}\nc | ${completion}\n`,
    /^h:2: expected one operation as JSON: /,
  ],
  [
    'a first line that was an operation',
    `"index":0,"time":5}\n${jsonl(invocation, completion)}`,
    `index 0, time five\n${jsonl(invocation, completion)}`,
    /^h:1: not recognised as a history/,
  ],
];

describe('texts that cannot be read', () => {
  for (const [title, bad, good, message] of refused) {
    it(`should be refused for ${title}, and accepted without`, () => {
      assert.throws(() => parseHistory(bad, 'h'), { name: 'UsageError', message });
      assert.ok(operations(good).length > 0);
    });
  }
});

describe('encodings', () => {
  it('should be converted however the bytes come', () => {
    const text = '\ufeff{"ä": "𝄞"}\n';
    const utf16 = Buffer.from(text, 'utf16le');
    for (const bytes of [Buffer.from(text), utf16, Buffer.from(utf16).swap16()]) {
      for (const size of [1, 2, 3, 5, 100]) {
        const converter = new Utf8Converter('h');
        const pieces: Buffer[] = [];
        for (let at = 0; at < bytes.length; at += size)
          pieces.push(converter.take(bytes.subarray(at, at + size)));
        assert.equal(
          Buffer.concat([...pieces, converter.take(Buffer.alloc(0), true)]).toString(),
          text.slice(1),
        );
      }
    }
  });
});

describe('text files', () => {
  let directory = '';
  before(() => void (directory = mkdtempSync(join(tmpdir(), 'splitbrain-text-'))));
  after(() => rmSync(directory, { recursive: true }));

  const file = (content: string | Uint8Array): string => {
    const path = join(directory, 'some');
    writeFileSync(path, content);
    return path;
  };

  it('should be known as histories and read, whatever their encoding', async () => {
    const text = clean['EDN, a map a line'] ?? '';
    for (const content of [text, Buffer.from(`\ufeff${text}`, 'utf16le'), prefixed('c | ')(text)]) {
      const path = file(content);
      assert.equal(holdsHistory(path), true);
      assert.deepEqual((await readHistory(path)).history, operations(content));
    }
  });

  it('should be refused with the number of the line, however far down it is @full', async () => {
    const long = jsonl(invocation, completion) + '\n'.repeat(1_200_000);
    const bad = Buffer.concat([Buffer.from(long), Buffer.from([0xfc, 0x0a])]);
    await assert.rejects(readHistory(file(bad)), /some:1200003: expected UTF-8/);
    assert.equal((await readHistory(file(long))).history.length, 2);
  });

  it('should be known as histories where they must be converted first, unlike binary files', async () => {
    const codePage = Buffer.from(clean['EDN, a map a line'] ?? '', 'latin1');
    assert.equal(holdsHistory(file(codePage)), true);
    await assert.rejects(readHistory(file(codePage)), /some:1: expected UTF-8/);
    const binary = Buffer.concat([
      Buffer.from([0xff, 0xfe, 0, 0xdc, 0x89]),
      Buffer.from('PNG\r\n\x1a\n\0\0'),
    ]);
    assert.equal(holdsHistory(file(binary)), false);
  });
});
