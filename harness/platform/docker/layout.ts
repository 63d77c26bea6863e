/** Paths, ports and capabilities inside a node's container. */

/** The container's command: applies the network rules, then starts the program. */
export const START_PATH = '/splitbrain/start';
/** The program's process id within the container. */
export const PID_PATH = '/splitbrain/pid';
export const PEER_PORT = 7000;
/** The port that clients reach through a published port. */
export const CLIENT_PORT = 8000;
/** The node's files. They lie on a volume, so they outlive the process and can be reached while the node is down. */
export const DATA_DIRECTORY = '/data';
/** The script that applies the network state before the program starts (programs/docker/node-network.ts). */
export const NETWORK_PATH = '/splitbrain/network';
/** The script of the agent that disturbs messages (programs/docker/agent-main.ts). */
export const AGENT_PATH = '/splitbrain/agent.mjs';
/** The agent's user id, which no image uses. It distinguishes the agent's connections from the node's. */
export const AGENT_USER = 7077;
/** The agent's port for connections to the first node. The other nodes have the next ports. */
export const AGENT_PORT = 7100;
export const CONFIG_PATH = '/splitbrain/config.json';
export const PROGRAM_PATH = '/splitbrain/node.mjs';
export const FAULT_STATE_PATH = '/splitbrain/trouble.json';
/** The offset of the node's wall clock, for libfaketime. */
export const CLOCK_PATH = '/splitbrain/clock';

/** Even a forced removal in Podman waits this long after SIGTERM, which a first process may ignore. */
export const STOP_TIMEOUT_S = 0;

/** Needed to set packet filters, and to send the packets that end connections. */
export const CAPABILITIES = ['NET_ADMIN', 'NET_RAW'];
