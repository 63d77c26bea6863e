import assert from 'node:assert/strict';
import { listInitdbAttempts } from '../../../../../harness/databases/postgres/start.ts';
import { postgres } from '../../../../../harness/databases/postgres/service.ts';

const listLocales = (locale?: string) =>
  listInitdbAttempts(locale).map(
    (flags) => flags.findLast((flag) => flag.includes('locale=')).split('-u-')[0],
  );

describe('the locale of PostgreSQL', () => {
  it('should come from the C library or else from ICU, and be C only if nobody has chosen another', () => {
    assert.deepEqual(listLocales(), ['--locale=en_US.UTF-8', '--icu-locale=en-US', '--locale=C']);
    assert.deepEqual(listLocales('sv_SE.utf8'), ['--locale=sv_SE.UTF-8', '--icu-locale=sv-SE']);
  });

  it('should be a known one in UTF-8', () => {
    for (const locale of ['C', 'C.UTF-8', 'de_DE', 'sv_SE.utf8']) postgres({ locale });
    for (const locale of ['', 'xx_XX', 'de_DE.latin1', "de_DE'"])
      assert.throws(() => postgres({ locale }), /postgres: locale: expected a locale/);
  });
});
