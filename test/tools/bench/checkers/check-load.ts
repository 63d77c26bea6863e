/** Checks a history like users do, and reports the time, the verdict and the algorithm that found it. */
import { checkLinearizable } from '../../../../checkers/index.ts';
import type { LinearizableResult } from '../../../../checkers/index.ts';
import type { History } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { medianOf, type Measurement } from '../benchmark.ts';

/** A history with its model and its expected verdict. */
export interface Load {
  readonly name: string;
  readonly model: string;
  readonly init?: Json;
  readonly history: History;
  readonly valid: boolean;
}

/** Limit for every check. */
const LIMIT_MS = 10_000;
/** A check that takes longer is not repeated. */
const ONCE_MS = 1000;
const RUNS = 5;

/** Checks once, and five more times for the median unless that takes long. */
export async function measureCheck(load: Load): Promise<Measurement> {
  const first = await timed(load);
  const times: number[] = [];
  for (let run = 0; run < RUNS && first.ms < ONCE_MS; run++) times.push((await timed(load)).ms);
  const { result } = first;
  return {
    name: load.name,
    operations: result.operations,
    ms: times.length === 0 ? first.ms : medianOf(times),
    firstMs: first.ms,
    ...judged(result, load.valid),
  };
}

function judged(result: LinearizableResult, valid: boolean): Pick<Measurement, 'outcome' | 'wrong'> {
  const words = { true: 'valid', false: 'bad', unknown: 'unknown' };
  const found = words[String(result.valid) as keyof typeof words];
  const by = [...new Set(result.keys.map((key) => key.by))].filter((name) => name !== '').join(' + ');
  const outcome = by === '' ? found : `${found} by ${by}`;
  return result.valid === valid ? { outcome } : { outcome, wrong: `it is ${words[`${valid}`]}` };
}

async function timed(load: Load): Promise<{ readonly ms: number; readonly result: LinearizableResult }> {
  const { model, init, history } = load;
  const begun = performance.now();
  const result = await checkLinearizable(history, { model, init, explain: false, timeoutMs: LIMIT_MS });
  return { ms: performance.now() - begun, result };
}
