/** Puts generated text into a page that people write. */
import assert from 'node:assert/strict';

const SECTION = /(<!-- generated:(\S+) -->)[^]*?(<!-- end -->)/g;

/** Throws unless the page has exactly these sections, so that no generated text is silently left out. */
export function fillSections(page: string, sections: Readonly<Record<string, string>>): string {
  const marked = [...page.matchAll(SECTION)].map(([, , name]) => name);
  assert.deepEqual(marked.toSorted(), Object.keys(sections).toSorted(), 'the marks must name the sections');
  return page.replace(SECTION, (_, start, name: string, end) => `${start}\n\n${sections[name]}\n\n${end}`);
}
