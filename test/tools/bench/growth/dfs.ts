import { RemoteFiles } from '../../../../targets/dfs/remote.ts';
import type { Exercise } from '../growth.ts';

/** Each round also leaves a refused write and an abandoned upload behind. */
export const exercises: Exercise[] = [
  {
    target: 'dfs',
    rounds: 300,
    open({ call, nodes }) {
      return async (round) => {
        const ask = (request, body) => call(nodes[round % nodes.length], request, body, 10_000);
        const files = new RemoteFiles(ask);
        const folder = `/${round % 10}`;
        await files.remove(folder);
        await files.write(`${folder}/new`, 'x'.repeat(1000));
        await files.rename([[`${folder}/new`, `${folder}/old`]]);
        await files.append(`${folder}/log`, 'a record\n');
        await files.read(`${folder}/old`);
        await ask('write', { path: folder, text: 'refused' });
        const begun = await ask('begin-upload', { path: `${folder}/upload` });
        await ask('upload', { ...begun.body, offset: 0, text: 'abandoned' });
      };
    },
  },
];
