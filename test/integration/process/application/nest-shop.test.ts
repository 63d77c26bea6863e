/** A whole application, with a migration, a worker and a mock. `npm run tool -- external` has the same on MariaDB. */
import { testNestShop } from '../../../fixtures/external/app/nest-shop.ts';

describe('a Nest shop on processes', () => {
  testNestShop('--runtime process', ['pg_createcluster']);
});
