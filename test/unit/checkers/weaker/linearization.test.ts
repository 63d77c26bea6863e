/** A linearization as the proof of weaker properties. sequential.test.ts checks the order that comes from it. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  checkSequential,
  checkSessions,
  checkTwoAtomicity,
  measureStaleness,
} from '../../../../checkers/index.ts';
import { casRegister } from '../../../../checkers/models/cas-register.ts';
import { defineModel } from '../../../../checkers/models/model.ts';
import { makeHistory } from '../../../tools/bench/checkers/histories.ts';
import { registerSubject } from '../../../tools/bench/checkers/registers.ts';
import { alone, history } from '../histories.ts';
import { isLinearizable } from '../linearizable/oracle.ts';
import { INIT, registerHistories, withFewValues } from './register-histories.ts';

const options = { model: casRegister, init: INIT };

describe('a linearization', () => {
  it('should prove sequential consistency without a search, also if processes go on after a crash', () => {
    const shape = { operations: 500, clients: 10, crashed: 40, seed: 'sequential' };
    const recorded = makeHistory(registerSubject({ values: 5, cas: 0.5 }), shape);
    const goingOn = recorded.map((entry) => ({ ...entry, process: Number(entry.process) % shape.clients }));
    for (const each of [recorded, goingOn]) {
      const { valid, configurations } = checkSequential(each, options);
      assert.deepEqual({ valid, configurations }, { valid: true, configurations: 0 });
    }
  });

  it("should prove nothing if indices hide a client's own order", () => {
    const overlapping = (value: number) =>
      history(...alone(0, 'write', 1), ...alone(0, 'read', null, value)).map((entry, at) => ({
        ...entry,
        index: [0, 2, 1, 3][at],
      }));
    assert.equal(checkSequential(overlapping(INIT), options).valid, false);
    assert.equal(checkSequential(overlapping(1), options).valid, true);
  });

  it('should prove nothing that the step of a derived model forbids', () => {
    const model = defineModel({
      ...casRegister,
      step: (state, operation) =>
        operation.result === 13 && operation.f === 'read' ? undefined : casRegister.step(state, operation),
    });
    const reading = (value: number) => history(...alone(0, 'write', value), ...alone(0, 'read', null, value));
    assert.equal(checkSequential(reading(13), { model }).valid, false);
    assert.equal(checkSequential(reading(12), { model }).valid, true);
  });

  it('should prove the properties of registers with recurring values, as brute force finds', async () => {
    const shape = { operationsMax: 8, reads: 6, clients: 3, keys: 1, lags: [0, 0, 1, 2], cas: true };
    const seen = new Set<boolean>();
    const property = fc.property(registerHistories(shape).map(withFewValues), (recorded) => {
      const expected = isLinearizable(recorded, casRegister, INIT);
      seen.add(expected);
      assert.equal(measureStaleness(recorded, options).valid === true, expected);
      if (!expected) return;
      assert.equal(checkTwoAtomicity(recorded, options).valid, true);
      assert.equal(checkSessions(recorded, options).valid, true);
    });
    await fc.assert(property, { numRuns: 500, seed: 1 });
    assert.equal(seen.size, 2);
  });
});
