/** A whole application on `mysql()`. CI has the same on PostgreSQL. */
import { testNestShop } from '../../fixtures/external/app/nest-shop.ts';

describe('a Nest shop on MariaDB', () => {
  testNestShop('--runtime process --param mariadb=true', ['mariadb-install-db']);
});
