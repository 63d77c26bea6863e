/** A whole application, with a migration, a worker and a mock. */
import { testNestShop } from '../../../fixtures/external/app/nest-shop.ts';

describe('a Nest shop in the simulator', () => {
  testNestShop('--runtime sim', ['gcc', 'pg_createcluster']);
});
