import assert from 'node:assert/strict';
import { findException } from '../../../../../harness/races/execution/exception.ts';

/** In each log, the exception stands between « and ». */
const LOGS = {
  'Node.js': `«error: duplicate key value violates unique constraint "tags_pkey"»
    at /app/node_modules/pg-pool/index.js:45:11 {
  severity: 'ERROR',
}
POST /tags 500 Internal Server Error`,
  TypeORM: `[Nest] 7 - ERROR [ExceptionsHandler] «QueryFailedError: deadlock detected»
  driverError: error: deadlock detected`,
  Koa: `  «TypeError: Cannot read properties of undefined (reading 'id')»
      at tag (/app/server.js:7:3)`,
  pino: String.raw`{"level":50,"err":{"stack":"«Error: no such order»\n    at pay (/app/pay.js:3:9)"}}`,
  SQLAlchemy: `ERROR app: Exception on /tags [POST]
Traceback (most recent call last):
  File "base.py", line 9, in execute
psycopg2.errors.UniqueViolation: duplicate key
The above exception was the direct cause of the following exception:
Traceback (most recent call last):
  File "app.py", line 3, in tag
«sqlalchemy.exc.IntegrityError: (psycopg2.errors.UniqueViolation) duplicate key»
(Background on this error at: the manual)
INFO: 127.0.0.1:5 - "POST /tags HTTP/1.1" 500 Internal Server Error`,
  Django: `Internal Server Error: /tags
Traceback (most recent call last):
  File "views.py", line 3, in tag
«Conflict: the tag is gone»
"POST /errors HTTP/1.1" 500 145`,
  Rails: `I, [10:00:00 #7]  INFO -- : [a1] Completed 500 Internal Server Error in 5ms
[a1] «ActiveRecord::RecordNotUnique (PG::UniqueViolation: ERROR:  duplicate key»
DETAIL:  Key (name)=(milk) already exists.
):
[a1] app/controllers/errors_controller.rb:9:in 'create'`,
  'a panic of Go': `2025/01/01 10:00:00 http: «panic serving 127.0.0.1:5: runtime error: index out of range»
goroutine 7 [running]:
main.tag({0x1, 0x2})
\t/app/main.go:12 +0x1d`,
  'an error of Go': `«level=error msg="pq: deadlock detected"»
completed POST /tags, 500 Internal Server Error in 5ms`,
  Java: `ERROR 7 --- Servlet.service() threw exception
org.springframework.dao.DuplicateKeyException: could not execute statement
\tat shop.Tags.add(Tags.java:12)
Caused by: «org.postgresql.util.PSQLException: ERROR: duplicate key»
\t... 40 more`,
};

describe('findException', () => {
  for (const [name, log] of Object.entries(LOGS))
    it(`should find the exception in the log of ${name}`, () => {
      assert.equal(findException(log.replaceAll(/[«»]/g, '').split('\n')), /«(.*)»/.exec(log)[1]);
    });

  it('should find none in an access log', () => {
    assert.equal(findException(['Internal Server Error: /tags', '"POST /tags HTTP/1.1" 500']), undefined);
  });

  it('should hide secrets, and shorten the message', () => {
    const shown = findException([`Error: password=hunter2 ${'x'.repeat(1000)}`]);
    assert.match(shown, /^Error: password=\*\*\* x{1,200}…$/);
  });
});
