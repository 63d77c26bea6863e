/** A whole application, with a migration, a worker and a mock. */
import { testNestShop } from '../../../fixtures/external/app/nest-shop.ts';

describe('a Nest shop in the simulator', function () {
  this.timeout(300_000);
  testNestShop('--runtime sim', ['gcc', 'pg_createcluster']);
});
