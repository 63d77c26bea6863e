import assert from 'node:assert/strict';
import { EXEMPTIONS } from '../../../../../harness/races/judge/exemptions.ts';
import { judge } from '../../../../../harness/races/judge/judge.ts';
import { AppProfile } from '../../../../../harness/races/profile/profile.ts';
import {
  call,
  createProfile,
  insert,
  name,
  nextId,
  preparePair,
  prepareSingle,
  remove,
  run,
  setKey,
  toStatement,
  update,
} from '../runs.ts';

const RULES = Object.values(EXEMPTIONS).flat();
const READ = 'SELECT * FROM cart';
const WRITE = 'UPDATE cart SET version = 1';
const LOG = 'INSERT INTO access_log VALUES (1)';
const MAIL = 'POST /mails';

const cart = (version) => update('cart', { version: 0 }, { version });
const log = (...statuses) => statuses.map((status) => insert('access_log', { status }));
const send = (by, ...texts) => texts.map((text) => [by, text]);
const mail = call(MAIL, 'welcome');
const editKey = (key, before, value, expires) => ({
  ...setKey(key, key, value, expires),
  before: { key, value: before, expires },
});

/** A request that sends these statements alone, and sends them again after the first has lost its reply. */
function prepareRetry(text, makeChanges, profile = createProfile()) {
  const trial = run('a:ok', makeChanges(2), send(0, `!${text}`, text));
  return prepareSingle('lose', trial, () => run('a:ok', makeChanges(1), send(0, text)), profile);
}

/** Two edits, of which the first loses its version check. In a serial order, the edits succeed. */
function prepareLostEdit(texts, makeChanges) {
  const edit = (by, rows) => texts.map((text) => [by, text, text === WRITE ? `UPDATE ${rows}` : 'ok']);
  return preparePair(
    run('a:refused a:ok', [cart(1), ...makeChanges(texts.length - 1)], [...edit(0, 0), ...edit(1, 1)]),
    [() => run('a:ok a:ok', [cart(2), ...makeChanges(2)])],
    () => run('a:ok', [cart(1), ...makeChanges(1)], edit(0, 1)),
  );
}

const VISIT = 'UPDATE visit SET last_user = 1';
const visit = (user) => update('visit', { last_user: '' }, { last_user: user });

/** Ann has visited last, and Bob has booked last. */
function prepareBookings(texts, profile = createProfile()) {
  const book = (owner, visitor = owner) => [update('cart', { owner: '' }, { owner }), visit(visitor)];
  const trial = run('ann:ok bob:ok', book('bob', 'ann'), [...send(0, ...texts), ...send(1, ...texts)]);
  const orders = ['bob', 'ann'].map((last) => () => run('ann:ok bob:ok', book(last)));
  const [ann, bob] = ['ann', 'bob'].map((user) => () => run(`${user}:ok`, book(user)));
  return preparePair(trial, orders, ann, bob, profile);
}

/** Two equal requests that succeed at once, although a serial order refuses the second request. */
function prepareTwoSuccesses(makeChanges, statements, results) {
  const trial = run('a:ok a:ok', makeChanges(), statements, { results });
  return preparePair(trial, [() => run('a:ok a:refused', makeChanges())], () => run('a:ok', makeChanges()));
}

function addQueue([experiment, profile], pollText) {
  profile.idle.learn([toStatement(['job', pollText])], 1000);
  profile.queues.learn(profile.idle.polls);
  return [experiment, profile];
}

/**
 * For each rule: its example, which `prepare(false)` turns into a sibling by changing one fact. `table` is what a pass
 * excuses, `warning` is what is left of the example, and `sibling` is the graver verdict.
 */
const CASES = {
  'empty cache': {
    table: 'price:*',
    sibling: 'failure: inconsistent data [price:*]',
    prepare(expires) {
      const fill = () => [setKey('price:*', 'price:7', '12 euros', expires)];
      const orders = [0, 1].map(() => () => run('a:ok b:ok', fill()));
      return preparePair(
        run('a:ok b:ok'),
        orders,
        () => run('a:ok', fill()),
        () => run('b:ok'),
      );
    },
  },
  'bookkeeping in another order': {
    table: 'visit',
    sibling: 'failure: lost update [visit.last_user]',
    prepare(isWrittenWhenRefused) {
      const profile = createProfile();
      if (isWrittenWhenRefused)
        profile.bookkeeping.learnRefusal(run('ann:refused', [visit('ann')], send(0, VISIT)));
      return prepareBookings([READ, VISIT, WRITE], profile);
    },
  },
  'bookkeeping of the loser': {
    table: 'rate',
    sibling: 'failure: partial commit [cart]',
    // The limiter counts the refusal too, so its count fits no serial order.
    prepare: (expires) =>
      prepareLostEdit(['redis INCR rate', READ, WRITE, 'redis INCR rate'], (count) => [
        setKey('rate', 'rate', count, expires),
      ]),
  },
  'log of other outcomes': {
    table: 'access_log',
    sibling: 'failure: partial commit [access_log]',
    prepare(logsRefusals) {
      const trial = run('a:ok a:refused:conflict', [remove('cart'), ...log(200, 409)], send(1, LOG));
      const order = () =>
        run(
          'a:ok a:refused:gone',
          [remove('cart'), ...log(200, 404).slice(0, logsRefusals ? 2 : 1)],
          logsRefusals ? send(1, LOG) : [],
        );
      return preparePair(trial, [order], () => run('a:ok', [remove('cart'), ...log(200)]));
    },
  },
  'entry of the loser': {
    warning: 'warning: partial commit [access_log]',
    sibling: 'failure: partial commit [cart]',
    prepare: (logsFirst) =>
      prepareLostEdit(logsFirst ? [LOG, READ, WRITE] : [READ, LOG, WRITE], (count) =>
        log(200, 200).slice(0, count),
      ),
  },
  'write before any read': {
    warning: 'warning: inconsistent data [visit]',
    sibling: 'failure: lost update [visit.last_user]',
    prepare: (visitsFirst) => prepareBookings(visitsFirst ? [VISIT, READ, WRITE] : [READ, VISIT, WRITE]),
  },
  'log of a failed request': {
    table: 'access_log',
    warning: 'warning: concurrent error [a]',
    sibling: ['failure: early job [access_log]', 'warning: concurrent error [a]'],
    prepare(isOfRequest) {
      const sent = [
        [0, WRITE],
        [isOfRequest ? 0 : 'job', LOG],
      ];
      const alone = () => run('a:ok', [cart(1), ...log(200)], sent);
      return prepareSingle(undefined, run('a:failed', [cart(1), ...log(500)], sent), alone);
    },
  },
  'written at the start': {
    table: 'instance',
    sibling: 'warning: other data after an error [instance]',
    prepare: (isKilled) =>
      prepareSingle(isKilled ? 'kill' : 'break', run('a:ok', [cart(1), insert('instance')]), () =>
        run('a:ok', [cart(1)]),
      ),
  },
  'bookkeeping of a disturbed request': {
    table: 'access_log',
    sibling: 'warning: commits in parts [a]',
    prepare(logsAfterFault) {
      const trial = run(
        'a:failed',
        log(500),
        logsAfterFault ? send(0, `!${WRITE}`, LOG) : send(0, LOG, `!${WRITE}`),
      );
      const [experiment, profile] = prepareSingle('break', trial, () => run('a:ok', [cart(1), ...log(200)]));
      profile.bookkeeping.learnFailure(trial, experiment.alone[0]);
      return [experiment, profile];
    },
  },
  'recorded error': {
    warning: 'warning: other data after an error [POST /mails]',
    sibling: 'failure: lost write [POST /mails]',
    prepare(isStored) {
      const trial = isStored
        ? run('a:ok', [cart(1), insert('retry')], send(0, `!${MAIL}`, 'INSERT INTO retry VALUES (1)'))
        : run('a:ok', [cart(1)], send(0, `!${MAIL}`));
      return prepareSingle('break', trial, () => run('a:ok', [cart(1), mail], send(0, MAIL)));
    },
  },
  'client was told': {
    warning: 'warning: other data after an error [POST /mails]',
    sibling: 'failure: lost write [POST /mails]',
    prepare(isTold) {
      const respond = (mailed) => ({ results: [JSON.stringify({ mailed })] });
      const trial = run('a:ok', [insert('invitation')], send(0, `!${MAIL}`), respond(!isTold));
      return prepareSingle('break', trial, () =>
        run('a:ok', [insert('invitation'), mail], send(0, MAIL), respond(true)),
      );
    },
  },
  'lost expiring key': {
    warning: 'warning: other data after an error [profile]',
    sibling: 'failure: lost write [profile]',
    prepare: (expires) =>
      prepareSingle('break', run('a:ok', [cart(1)]), () =>
        run('a:ok', [cart(1), editKey('profile', 'old', 'new', expires)]),
      ),
  },
  'lost write before any read': {
    warning: 'warning: other data after an error [access_log]',
    sibling: 'failure: lost write [access_log]',
    prepare(logsFirst) {
      const list = (logText) => (logsFirst ? send(0, logText, READ, WRITE) : send(0, READ, logText, WRITE));
      return prepareSingle('break', run('a:ok', [cart(1)], list(`!${LOG}`)), () =>
        run('a:ok', [cart(1), ...log(200)], list(LOG)),
      );
    },
  },
  'best-effort row': {
    warning: 'warning: other data after an error [access_log]',
    sibling: 'failure: lost write [access_log]',
    prepare(isUnread) {
      const texts = isUnread ? [WRITE, LOG] : [WRITE, LOG, 'SELECT * FROM access_log'];
      const trial = run('a:ok', [cart(1)], send(0, WRITE, `!${LOG}`));
      const [experiment, profile] = prepareSingle('break', trial, () =>
        run('a:ok', [cart(1), ...log(200)], send(0, ...texts)),
      );
      profile.bookkeeping.learnOptionalWrites([trial], experiment.alone[0]);
      return [experiment, profile];
    },
  },
  'attempts of a job': {
    table: 'job',
    sibling: 'warning: repeated job [job]',
    prepare(isQueue) {
      const claim = 'UPDATE job SET attempts = attempts + 1';
      const finish = (attempts) => [update('job', { attempts: 0 }, { attempts }), mail];
      const trial = run('a:ok', finish(2), send('job', claim, `!${MAIL}`, claim, MAIL));
      const prepared = prepareSingle('kill', trial, () => run('a:ok', finish(1), send('job', claim, MAIL)));
      return isQueue ? addQueue(prepared, claim) : prepared;
    },
  },
  'further expiring key': {
    table: 'lock:*',
    sibling: 'failure: repeated effect [lock:*]',
    prepare: (expires) =>
      prepareRetry('redis SET lock:7 held', (length) =>
        Array.from({ length }, () => setKey('lock:*', `lock:${nextId()}`, 'held', expires)),
      ),
  },
  'expiring counter': {
    warning: 'warning: repeated effect [quota]',
    sibling: 'failure: repeated effect [quota]',
    prepare: (expires) =>
      prepareRetry('redis EVALSHA 0f 1 quota', (count) => [editKey('quota', 10, 10 + 5 * count, expires)]),
  },
  'bookkeeping of a repeated job': {
    table: 'access_log',
    sibling: 'warning: repeated job [access_log]',
    prepare(logsRefusals) {
      const profile = createProfile();
      if (logsRefusals) profile.bookkeeping.learnRefusal(run('a:refused', log(404), send(0, LOG)));
      const trial = run('a:ok', log(200, 200), send('job', LOG, `!${WRITE}`, LOG, WRITE));
      return prepareSingle('break', trial, () => run('a:ok', log(200), send('job', LOG, WRITE)), profile);
    },
  },
  'recovery after a lost reply': {
    table: 'error',
    sibling: `warning: other data after an error [${MAIL}]`,
    prepare: (onlyNotes) =>
      prepareSingle(
        'lose',
        run('a:ok', [cart(1), onlyNotes ? insert('error') : mail], send(0, `!${WRITE}`)),
        () => run('a:ok', [cart(1)], send(0, WRITE)),
      ),
  },
  'repeated bookkeeping': {
    warning: 'warning: repeated effect [access_log]',
    sibling: 'failure: repeated effect [access_log]',
    prepare(logsRefusals) {
      const profile = createProfile();
      if (logsRefusals) profile.bookkeeping.learnRefusal(run('a:refused', log(404), send(0, LOG)));
      return prepareRetry(LOG, (count) => log(200, 200).slice(0, count), profile);
    },
  },
  'second entry in a queue': {
    warning: 'warning: repeated job [jobs:*]',
    sibling: 'failure: repeated effect [jobs:*]',
    prepare(isQueue) {
      const prepared = prepareRetry('redis RPUSH jobs:7 mail', (count) => [
        setKey('jobs:*', 'jobs:7', ['mail', 'mail'].slice(0, count)),
      ]);
      return isQueue ? addQueue(prepared, 'redis LPOP jobs:7') : prepared;
    },
  },
  'unfinished expiring key': {
    table: 'price',
    sibling: 'warning: commits in parts [a]',
    prepare(expires) {
      const cached = setKey('price', 'price', '12 euros', expires);
      return prepareSingle('break', run('a:failed', [cached]), () => run('a:ok', [cached, cart(1)]));
    },
  },
  'stop after a lost reply': {
    table: MAIL,
    sibling: 'warning: commits in parts [a]',
    prepare: (isReplyLost) =>
      prepareSingle(
        isReplyLost ? 'lose' : 'break',
        run('a:failed', [cart(1)], send(0, WRITE, '!COMMIT')),
        () => run('a:ok', [cart(1), mail], send(0, WRITE, 'COMMIT', MAIL)),
      ),
  },
  'same effect twice': {
    table: 'login',
    sibling: 'failure: unexplained success [login]',
    prepare: (respondAlike) =>
      prepareTwoSuccesses(() => [remove('login')], [], ['"bye"', respondAlike ? '"bye"' : '"farewell"']),
  },
  'token of the only writer': {
    table: 'guest',
    sibling: 'failure: unexplained success [guest.ticket]',
    prepare(stops) {
      const [cancel, promote] = [
        'UPDATE booking SET state = 1 WHERE state = 0',
        'UPDATE guest SET ticket = 1',
      ];
      const statements = [
        [1, cancel, 'UPDATE 1'],
        [1, promote, 'UPDATE 1'],
        [0, cancel, 'UPDATE 0'],
        ...(stops ? [] : [[0, promote, 'UPDATE 1']]),
      ];
      const makeChanges = () => [
        update('booking', { state: 'booked' }, { state: 'cancelled' }),
        update('guest', { ticket: null }, { ticket: `t${nextId()}` }),
      ];
      return prepareTwoSuccesses(makeChanges, statements, ['null', 'null']);
    },
  },
};

/** A warning does not name its rule, so this notes each rule that applies. */
function judgeAndWatch(prepared) {
  const applied = new Set();
  const originals = RULES.map((rule) => ({ ...rule }));
  for (const [at, rule] of RULES.entries())
    rule.applies = (subject) => {
      const applies = originals[at].applies(subject);
      if (applies) applied.add(rule.name);
      return applies;
    };
  try {
    return { ...judge(...prepared), applied: [...applied] };
  } finally {
    for (const [at, rule] of RULES.entries()) Object.assign(rule, originals[at]);
  }
}

describe('the exemptions', () => {
  it('should each have a case here, under a name of their own', () => {
    assert.deepEqual(RULES.map((rule) => rule.name).toSorted(), Object.keys(CASES).toSorted());
  });

  for (const rule of RULES)
    describe(rule.name, () => {
      it(`should ${rule.verdict === 'pass' ? 'excuse' : 'only warn about'} its example: ${rule.example}`, () => {
        const { table, warning, prepare } = CASES[rule.name];
        const { anomalies, excuses, applied } = judgeAndWatch(prepare(true));
        assert.deepEqual(anomalies.map(name), warning === undefined ? [] : [warning]);
        if (rule.verdict === 'pass') assert.equal(excuses.get(table)?.name, rule.name);
        else assert.deepEqual(applied, [rule.name]);
      });

      it('should leave the graver verdict to a sibling', () => {
        const { sibling, prepare } = CASES[rule.name];
        assert.deepEqual(judge(...prepare(false)).anomalies.map(name), [sibling].flat());
      });

      it('should judge a copy of the experiment and the profile alike', () => {
        const [experiment, profile] = CASES[rule.name].prepare(true);
        const copy = structuredClone({ experiment, data: profile.data });
        assert.deepEqual(judge(copy.experiment, new AppProfile(copy.data)), judge(experiment, profile));
      });
    });
});
