/** Files whose order or end is in doubt: coarse clocks, joined logs, interleaved sessions and cut lines. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../../../harness/base/random.ts';
import { checkText, verdict } from '../check-text.ts';
import { LAYOUTS, simulate, SUBJECTS, type TimedCall } from '../coarse-histories.ts';
import { sized } from '../../../../../support/size.ts';

const SEEDS = sized({ quick: 1, full: 2 });
const REGISTER = { model: 'register' };
const BY_TIME = { ...REGISTER, order: 'time' };
const BY_FILE = { ...REGISTER, order: 'file' };
const write = (client, value, start, end): TimedCall => ({
  client,
  op: 'write',
  input: value,
  output: value,
  start,
  end,
});
const read = (client, output, start, end): TimedCall => ({
  client,
  op: 'read',
  input: null,
  output,
  start,
  end,
});

/** Tries every order of the transactions that their ticks and their clients allow. */
function hasOrder(calls: readonly TimedCall[], held = [null, null]): boolean {
  const isBefore = (a, b): boolean =>
    a.client === b.client ? a.end < b.start : Math.floor(a.end) < Math.floor(b.start);
  return (
    calls.length === 0 ||
    calls.some((call, place) => {
      if (calls.some((other) => isBefore(other, call))) return false;
      const next = [...held];
      for (const [f, key, value] of call.output) {
        if (f === 'w') next[key] = value;
        else if (next[key] !== value) return false;
      }
      return hasOrder(calls.toSpliced(place, 1), next);
    })
  );
}

describe('a coarse clock', () => {
  for (const [make, subject] of SUBJECTS) {
    const options = { ...subject, overlapTies: true };
    it(`should fail no correct history, but a stale read: ${JSON.stringify(subject)}`, async () => {
      for (let seed = 0; seed < SEEDS; seed++) {
        const calls = simulate(make(), createRandom(seed), 30);
        // The last read lacks the first write, or all of them.
        const last = calls.at(-1);
        const empty = make()(false, calls.length, true, 0)[2];
        const wrong =
          { poll: { a: last.output.a?.slice(1) }, drain: [1, 1] }[last.op] ??
          (options.checker === 'causal-reverse' ? last.output.slice(1) : empty);
        const broken = calls.with(-1, { ...last, client: calls[0].client, output: wrong });
        for (const [name, layout] of Object.entries(LAYOUTS)) {
          const [text, where] = [layout(calls), `${name}, seed ${seed}`];
          const allowed = name === 'joined' || name === 'sorted' ? [true, 'unknown'] : [true];
          assert.ok(allowed.includes(await verdict(text, options)), where);
          if (name === 'table') assert.notEqual(await verdict(text, subject), false, where);
          assert.equal(await verdict(text, { ...options, order: 'time' }), true, where);
          assert.equal(
            await verdict(layout(broken), { ...options, order: 'time', explain: false }),
            false,
            where,
          );
        }
      }
    });
  }

  it('should give transactions the verdict of brute force', async () => {
    const [make] = SUBJECTS.find(([, { assume }]) => assume !== undefined);
    const verdicts = new Set();
    for (let seed = 0; seed < 50 * SEEDS; seed++) {
      const random = createRandom(seed);
      const calls = simulate(make(), random, 8);
      const [step] = random.pick(calls.slice(0, -1)).output;
      step[2] = random.pick(calls.flatMap(({ output }) => output).filter(([, key]) => key === step[1]))[2];
      verdicts.add(hasOrder(calls));
      for (const layout of [LAYOUTS.table, LAYOUTS.joined])
        assert.equal(await verdict(layout(calls), { order: 'time' }), hasOrder(calls), `seed ${seed}`);
    }
    assert.equal(verdicts.size, 2);
  });

  it('should keep the own order of every client in a tie', async () => {
    for (const options of [BY_TIME, { consistency: 'sessions', order: 'time' }])
      for (const layout of Object.values(LAYOUTS))
        for (const stale of [0, 1, 2, undefined]) {
          const calls = [0, 1, 2].flatMap((client) => [
            write(client, client, 1, 2),
            read(client, client === stale ? null : client, 2, 3),
          ]);
          assert.equal(await verdict(layout(calls), options), stale === undefined);
        }
  });

  it('should not pass if only the own orders of two clients together show the violation', async () => {
    const tied = (first: number, second: number): string =>
      LAYOUTS.table([write(0, 1, 1, 2), read(0, first, 2, 3), write(1, 2, 1, 2), read(1, second, 2, 3)]);
    assert.match((await checkText(tied(2, 1))).withheld, /too coarse.*--overlap-ties/);
    assert.equal(await verdict(tied(2, 1), { ...REGISTER, overlapTies: true }), true);
    assert.equal(await verdict(tied(2, 2)), true);
  });

  it('should let indices or the user order equal times', async () => {
    const text = LAYOUTS.events([write(0, 1, 1, 2), read(1, null, 2, 3)]);
    assert.match((await checkText(text)).withheld, /equal times.*--order file/);
    assert.equal(await verdict(text, BY_FILE), false);
    let index = 0;
    assert.equal(await verdict(text.replaceAll('{', () => `{"index":${index++},`)), false);
    assert.equal(await verdict(text.replaceAll(/\d{13}/g, '0')), false);
  });
});

describe('joined logs', () => {
  const joined = (found: number, start = 50): string =>
    LAYOUTS.joined([
      write(0, 1, 10, 20),
      read(0, found, start, 60),
      write(1, 2, 22, 30),
      write(1, 3, 31, 40),
    ]);

  it('should be unknown where times and lines disagree, until the user chooses', async () => {
    for (const [found, byTime] of [
      [1, false],
      [3, true],
    ]) {
      const { valid, withheld } = await checkText(joined(found));
      assert.equal(valid, 'unknown');
      assert.match(withheld, /line 6 .*--order time.*--order file/);
      assert.equal(await verdict(joined(found), BY_TIME), byTime);
      assert.equal(await verdict(joined(found), BY_FILE), !byTime);
    }
  });

  it('should have the verdict on which both agree', async () => {
    assert.equal(await verdict(joined(2)), false);
    assert.equal(
      await verdict(LAYOUTS.joined([write(0, 1, 10, 20), read(0, 1, 50, 60), read(1, 1, 30, 40)])),
      true,
    );
  });

  it('should be noticed far into a file, and if they cannot be sorted', async () => {
    const reads = Array.from({ length: 3000 }, (_, at) => read(0, 1, 50 + 2 * at, 51 + 2 * at));
    assert.equal(
      await verdict(LAYOUTS.joined([write(0, 1, 10, 20), ...reads, write(1, 2, 30, 40)])),
      'unknown',
    );
    assert.equal(
      await verdict(LAYOUTS.joined([write(0, 1, 10, 20), ...reads, write(1, 2, 9000, 9001)])),
      true,
    );
    assert.equal(await verdict(`${joined(1)}{"process":2,"type":"invoke","f":"read"}\n`), 'unknown');
  });

  it('should not matter to a check without real time', async () => {
    assert.equal(await verdict(joined(1), { ...REGISTER, consistency: 'sequential' }), true);
  });
});

describe("Plume's text with interleaved sessions", () => {
  it('should have whole transactions', async () => {
    for (const options of [{}, { consistency: 'sequential' }])
      for (const second of [5, 0]) {
        const text = `w(1,5,0,0)\nr(1,5,1,1)\nw(3,9,0,-1)\nw(2,5,0,0)\nr(2,${second},1,1)\n`;
        assert.equal(await verdict(text, options), second === 5);
      }
  });
});

describe('a table without a final line end', () => {
  const TABLES = [
    'client,op,value,start,end\n1,write,12,1000,2000\n1,read,12,3000,4000\n2,read,12,5000,6000',
    'client,op,start,end,value\n1,write,10,20,12\n1,read,30,40,12\n2,read,50,60,12',
    'client,op,start,end,value\n1,write,10,20,"[1,2]"\n1,read,30,40,"[1,2]"\n2,read,50,60,"[1,2]"',
    'client,op,value,start,end,status\n1,write,12,10,20,success\n1,read,12,30,40,success\n2,read,12,50,60,success',
    'process,f,value,type\n1,write,12,invoke\n1,write,12,ok\n1,read,,invoke\n1,read,12,ok\n' +
      '2,read,,invoke\n2,read,12,ok',
    LAYOUTS.table([write(1, 12, 1, 2), read(1, 12, 3, 4), read(2, 12, 5, 6)]).trim(),
  ];

  it('should not fail, wherever its last line is cut', async () => {
    for (const table of TABLES) {
      assert.equal(await verdict(table), true);
      for (let end = table.lastIndexOf('\n') + 1; end < table.length; end++) {
        const { valid, withheld } = await checkText(table.slice(0, end));
        if (valid !== true)
          assert.match(withheld ?? table.slice(0, end), /line 4, which has no trailing newline/);
      }
    }
  });

  it('should still show a violation or a mistake in a whole last line', async () => {
    for (const table of TABLES) assert.equal(await verdict(table.replace(/1,?2(?=.*$)/, '77')), false, table);
    await assert.rejects(verdict(TABLES[0].replace('6000', '4999')), /h:4: field "end"/);
  });

  it('should keep a cut write, which others may have seen', async () => {
    const table = 'client,op,value,start,end\n1,write,1,1,2\n1,read,7,3000,4000\n2,write,7,1000,50';
    assert.equal(await verdict(table), true);
    assert.equal(await verdict(table.replace('1000', '4500')), false);
  });
});
