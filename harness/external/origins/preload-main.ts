/** Every Node process of an instance loads this before its own code. */
import { isMainThread } from 'node:worker_threads';
import { type TracerSettings, connectToTracer } from './client.ts';

declare const SETTINGS: TracerSettings;

if (isMainThread) connectToTracer(SETTINGS);
