/** The addresses that an application is told. */
import assert from 'node:assert/strict';
import { describeService } from '../../../../../harness/external/app/place.ts';

describe('describeService', () => {
  const listUrls = (wire) => {
    const { url, standardUrl } = describeService(['db:1'], wire);
    return [url, standardUrl];
  };

  it('should offer PostgreSQL under both its schemes', () => {
    assert.deepEqual(listUrls('postgres'), [
      'postgres://postgres@db:1/postgres',
      'postgresql://postgres@db:1/postgres',
    ]);
  });

  it('should give any other service one address', () => {
    assert.deepEqual(listUrls('mysql'), ['mysql://root@db:1/app', 'mysql://root@db:1/app']);
    assert.deepEqual(listUrls(undefined), ['http://db:1', 'http://db:1']);
  });
});
