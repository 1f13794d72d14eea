// SPDX-License-Identifier: Apache-2.0
import { isDeploy } from '../../../base/domain/diagnosis/change.ts';
import { BEFORE_MS } from '../../../base/domain/diagnosis/changes/timing.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ChangeLog } from './change-log.ts';

type Changes = Pick<ChangeLog, 'in'>;

/** Returns the namespaces with a deploy that would be a suspect for a fault that begins now. */
export const justDeployed = (
  changes: Changes,
  namespaces: readonly string[],
  nowMs: UnixMs,
): readonly string[] =>
  namespaces.filter((each) => changes.in(each, nowMs - BEFORE_MS.usual).some(isDeploy));
