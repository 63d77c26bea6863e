/** Exact decimals, compared with integers of a common unit. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { compare, exactNumber, isDecimal, minus, modulo, plus } from '../../../../harness/base/decimal.ts';

describe('decimals', () => {
  it('should compute as integers do', async () => {
    const integer = fc.nat(25).chain((digits) => fc.bigInt(-(10n ** BigInt(digits)), 10n ** BigInt(digits)));
    const property = fc.property(integer, integer, fc.constantFrom(0, 2, 6, 7, 18), (a, step, scale) => {
      const decimal = (units: bigint) => exactNumber(`${units}e-${scale}`);
      assert.equal(plus(decimal(a), decimal(step)), decimal(a + step));
      assert.equal(minus(decimal(a), decimal(step)), decimal(a - step));
      assert.equal(Math.sign(compare(decimal(a + step), decimal(a))), Math.sign(Number(step)));
      if (step > 0) assert.equal(modulo(decimal(a), decimal(step)), decimal(((a % step) + step) % step));
    });
    await fc.assert(property, { seed: 1, numRuns: 3000 });
  });

  it('should have one spelling, which is a number where that prints the same value', async () => {
    for (const [value, ...texts] of [
      [1.5, '1.50', '15e-1', '1.5000000000000000000000'],
      [1e21, '1000000000000000000000', '1E+21'],
      ['9007199254740993', '9007199254740993.0', '9.007199254740993e15'],
      ['1e-400', '1e-400', '0.1e-399'],
    ])
      for (const text of texts) assert.equal(exactNumber(text), value);
    const doubles = fc.double({ noNaN: true, noDefaultInfinity: true });
    await fc.assert(
      fc.property(doubles, (number) => exactNumber(number.toExponential()) === number),
      { seed: 1 },
    );
  });

  it('should not include other texts, or those that would take long', () => {
    assert.deepEqual(['9007199254740993', '5', 'x', '1e999999999', NaN].filter(isDecimal), [
      '9007199254740993',
    ]);
  });
});
