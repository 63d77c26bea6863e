/** A worker thread or a child process that removes the files which it is sent. */
import { rm } from 'node:fs';
import { parentPort } from 'node:worker_threads';

const respond = () => (parentPort ? parentPort.postMessage('done') : process.send('done'));
(parentPort ?? process).on('message', (file) => rm(file, respond));
