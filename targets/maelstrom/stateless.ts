/** The two workloads whose nodes need no messages from each other. */
import { z } from 'zod';
import { uniqueIds as idsDiffer } from '../../checkers/workloads/unique-ids.ts';
import { fromFunction, op, repeat } from '../../harness/generator/index.ts';
import { VALUE, plain } from './workload.ts';

export const echo = plain({
  name: 'echo',
  summary: 'send strings to nodes; each node must respond with the same string',
  operations: { echo: '{ value } returns the value' },
  generator: () => fromFunction((index) => ({ f: 'echo', value: `text ${index}` })),
  requests: {
    echo: ({ value }) => ({
      type: 'echo',
      body: { echo: value },
      result: ['echo', z.literal(value as string)],
    }),
  },
  checkers: [],
});

const ID = VALUE.refine((id) => id !== null, 'expected an id');

export const uniqueIds = plain({
  name: 'unique-ids',
  summary: 'ask nodes to generate IDs; every ID must be unique',
  operations: { generate: 'returns an id of any type' },
  generator: () => repeat(op('generate')),
  requests: { generate: () => ({ type: 'generate', result: ['id', ID] }) },
  checkers: [idsDiffer],
});
