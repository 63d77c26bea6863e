/** The generated pages in docs/reference/. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAGES, ROOT, entryPoints } from '../../tools/reference/pages.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

describe('the reference', () => {
  for (const [path, make] of Object.entries(PAGES)) {
    it(`should have ${path} up to date`, () => {
      assert.equal(read(path), make(), `${path} is out of date: run "npm run reference"`);
    });
  }

  for (const [page, heading, row] of [
    ['api', 'Claim', /`needs\?` \| `Need\[\]` \| \w/],
    ['api', 'CheckContext', /`logs\??` \|/],
    ['api', 'SuiteTest', /`timeLimit\?` \| `string.* \| how long/],
    ['workloads', 'queue', /`dequeue` \|.*`redeliveryMs` \| `number`/s],
    ['workloads', 'Maelstrom broadcast', /`topology` \| .*"grid"/],
  ] as const)
    it(`should list the fields of ${heading}`, () => {
      const sections = read(`docs/reference/${page}.md`).split(/^#+ /m);
      assert.match(sections.find((text) => text.startsWith(`${heading}\n`)) ?? '', row);
    });

  it('should name every value that Node finds in an entry point', async () => {
    const sections = read('docs/reference/api.md').split(/^## /m);
    for (const [entry, source] of entryPoints()) {
      const section = sections.find((text) => text.startsWith(`${entry}\n`)) ?? '';
      const names = Object.keys(await import(source));
      const missing = names.filter((name) => !new RegExp(`\`${name}[\`(]`).test(section));
      assert.deepEqual(missing, [], `${entry}: run "npm run reference"`);
    }
  });
});
