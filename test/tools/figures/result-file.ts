/** The committed results of a measurement. Each row says which code it measured, and can be measured again alone. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { format } from 'oxfmt';
import { attempt } from '../../../harness/base/attempt.ts';
import { version } from '../../../harness/base/version.ts';

export interface Versioned {
  readonly version: string;
}

export class ResultFile<Row extends { readonly name: string }> {
  readonly #file: URL;

  constructor(file: URL) {
    this.#file = file;
  }

  read(): (Row & Versioned)[] {
    return JSON.parse(readFileSync(this.#file, 'utf8'));
  }

  find(name: string): Row & Versioned {
    const row = this.read().find((one) => one.name === name);
    if (row === undefined) throw new Error(`${this.#file.pathname} lacks ${name}; measure it with --record`);
    return row;
  }

  keep(row: Row): Promise<void> {
    const rows = [
      ...this.read().filter(({ name }) => name !== row.name),
      { ...row, version: describeVersion() },
    ];
    return writeRows(
      rows.sort((a, b) => (a.name < b.name ? -1 : 1)),
      this.#file,
    );
  }
}

/** Formats the file like `npm run format`. */
export async function writeRows(rows: readonly object[], file: URL): Promise<void> {
  const { code } = await format('results.json', JSON.stringify(rows), { printWidth: 110 });
  writeFileSync(file, code);
}

/** Version and commit. `-dirty` means that other files than results have uncommitted changes. */
export function describeVersion(): string {
  const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim();
  const release = version();
  const commit = attempt(() => git('rev-parse', '--short', 'HEAD'));
  if (commit === undefined) return release;
  const changes = git('diff', '--name-only', 'HEAD', '--', ':!test/tools/*/results.json');
  return `${release} (${commit}${changes === '' ? '' : '-dirty'})`;
}
