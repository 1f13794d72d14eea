// SPDX-License-Identifier: Apache-2.0
import type { ActionFacts } from '../../action.ts';

/** Everything that the verdict on a release is made from. */
export type VerdictFacts = Pick<
  ActionFacts<{ readonly startupGrace?: string | undefined; readonly within?: string | undefined }>,
  | 'nowMs'
  | 'workload'
  | 'peers'
  | 'rawTarget'
  | 'read'
  | 'params'
  | 'jobs'
  | 'changes'
  | 'sinceMs'
  | 'evidence'
  | 'release'
> &
  Partial<Pick<ActionFacts, 'target' | 'history' | 'record'>>;
