/** Input files of jobs, as different editors save them. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { readInput } from '../../../../../targets/batch/command/input.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('input of a job', () => {
  const directory = temporaryDirectory();
  after(() => directory.remove());

  async function read(content: string | Buffer): Promise<string> {
    const path = join(directory.path, 'input.txt');
    writeFileSync(path, content);
    return (await buffer(readInput(path))).toString();
  }

  // Long enough that pieces of the file end inside characters and between CR and LF.
  const text = 'ä\u00a0😀\u200b\n\nbc\n'.repeat(70_000);
  const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`;
  const forms = {
    'UTF-8': text,
    'a last line without its end': text.slice(0, -1),
    'a byte order mark and CRLF': windows,
    'CR alone': text.replaceAll('\n', '\r'),
    'UTF-16LE': Buffer.from(windows, 'utf16le'),
    'UTF-16BE': Buffer.from(windows, 'utf16le').swap16(),
  };
  for (const [form, content] of Object.entries(forms))
    it(`should give the same lines for ${form}`, async () => assert.ok((await read(content)) === text));

  it('should read the shortest files', async () => {
    assert.deepEqual([await read(''), await read('\ufeff'), await read('a')], ['', '', 'a\n']);
  });

  it('should name the line that is in another encoding', async () => {
    const mixed = Buffer.concat([Buffer.from(text), Buffer.from('café', 'latin1')]);
    await assert.rejects(read(mixed), /input.txt:210001: expected UTF-8.*another encoding/);
  });
});
