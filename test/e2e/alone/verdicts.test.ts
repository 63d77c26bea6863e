import { describeVerdictCases } from '../../corpus/verdicts.ts';

describeVerdictCases({ isReal: true });
