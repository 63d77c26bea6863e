/**
 * The script that a node's container runs at each start. A shell is the first process of the container and ends with
 * the program. The program cannot be the first process: signals that such a process sends to itself, as nodes do at
 * crash points and power failures, are ignored (pid_namespaces(7)).
 */
import { NODE_CONFIG_VARIABLE } from '../../node/config.ts';
import { FAKED_CLOCK } from '../../platform/image/faketime.ts';
import { CONFIG_PATH, PID_PATH, PROGRAM_PATH, NETWORK_PATH } from '../../platform/docker/layout.ts';

/**
 * The network rules apply before the program starts, so that a restarted node cannot send a packet over a cut link.
 * Everything that differs from start to start is in files.
 *
 * @param fakesClock whether the wall clock of the program, and of no other process, can be shifted
 */
export function startScript(fakesClock: boolean): string {
  const node = `node --enable-source-maps ${PROGRAM_PATH}`;
  return [
    'if [ "$1" = program ]; then',
    `  echo $$ > ${PID_PATH}`,
    `  ${NODE_CONFIG_VARIABLE}="$(cat ${CONFIG_PATH})" exec env ${fakesClock ? FAKED_CLOCK : ''} ${node}`,
    'fi',
    `sh -e ${NETWORK_PATH} || exit`,
    // The shell itself writes nothing, so that the log holds only the program's output.
    'exec 3>&2 2>/dev/null',
    '(exec sh "$0" program 2>&3 3>&-)',
    'exit $?',
    '',
  ].join('\n');
}
