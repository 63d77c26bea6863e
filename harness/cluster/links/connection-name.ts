/** Names a connection alike at both of its ends, by its two ports. */
import type { Socket } from 'node:net';

export const nameDialled = ({ localPort, remotePort }: Socket): string => `${localPort}>${remotePort}`;
export const nameAccepted = ({ localPort, remotePort }: Socket): string => `${remotePort}>${localPort}`;
