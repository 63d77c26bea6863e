export * from '../harness/history/jobs.ts';
