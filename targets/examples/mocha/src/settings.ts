// Keeps settings in memory, and saves them in a JSON file.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

export function openSettings(file: string) {
  const saved = existsSync(file) ? readFileSync(file, 'utf8') : '{}';
  const values = JSON.parse(saved) as Record<string, unknown>;
  function save() {
    writeFileSync(`${file}.new`, JSON.stringify(values));
    renameSync(`${file}.new`, file);
  }
  return {
    get: (name: string) => values[name] ?? null,
    set(name: string, value: unknown) {
      values[name] = value;
      setTimeout(save, 100);
    },
  };
}
