/** Names a connection alike at both of its ends, by its two ports. */
import type { Socket } from 'node:net';

export const nameDialled = ({ localPort, remotePort }: Socket): string => `${localPort}>${remotePort}`;
export const nameAccepted = ({ localPort, remotePort }: Socket): string => `${remotePort}>${localPort}`;

/** A diagnostics channel that has a subscriber while this process names the requests that it sends. */
export const TRACING_CHANNEL = 'splitbrain.tracing';
