/** A follower of a Raft server is damaged by a restart. It refuses all requests like any follower, until it is needed. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { judge, simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { findAudit } from '../../../../harness/history/audit.ts';
import { parseSettings } from '../../../../harness/simulator/options.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { testbedOf } from '../../../support/simulate.ts';

const TARGET = join(ROOT, 'test/fixtures/cases/audit/server.ts');
