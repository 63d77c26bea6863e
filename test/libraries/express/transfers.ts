/** For the benchmark: a fixed number of transfers. They move no money, so none is refused. */
import { defineTarget, limit, op, parameters, repeat } from 'splitbrain';
import { bank } from 'splitbrain/workloads';
import target from './target.ts';

const { requests } = parameters({ requests: 6 });
const transfer = op('transfer', (random) => ({
  from: random.pick([...'abcd']),
  to: random.pick([...'efgh']),
  amount: 0,
}));

export default defineTarget({
  ...target,
  workloads: [{ ...bank, generator: () => limit(requests, repeat(transfer)) }],
});
