import { describeVerdictCases } from './verdicts.ts';

describeVerdictCases({ isReal: false });
