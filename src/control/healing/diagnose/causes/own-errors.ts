// SPDX-License-Identifier: Apache-2.0
/**
 * A link without traces is mostly a guess: two workloads share a release, or one has the other's address. Such a link
 * does not make a workload the victim of a fault that began after its own.
 */

import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Surroundings } from '../model.ts';
import { isSignificant, originOf } from './error-meanings.ts';
import { isConfigured } from './servers.ts';
import { backendsOf, isStore } from './surroundings.ts';

/**
 * Returns whether a workload has logged an error of its own process since before another workload began to fail, and
 * is not known to need that one. It is if traces show the calls, or if its settings name that workload and it is a store.
 * A hanging server can use up its client's files or memory well before its own probe fails.
 */
export const failsByItself = (
  around: Surroundings,
  uid: string,
  otherUid: string,
  otherSinceMs: UnixMs,
): boolean => {
  const hasEarlierError = around
    .investigationOf(uid)
    .clues.filter((each) => each.type === 'Error')
    .filter((each) => each.workload.uid === uid && each.continues && isSignificant(each))
    // Code often throws merely because a call has returned nothing.
    .filter((each) => originOf(each) === 'Process' && each.classes[0] !== 'ProgramBug')
    .some(({ firstMs }) => firstMs < otherSinceMs);
  if (!hasEarlierError) return false;
  const isTraced = around.calleesOf(uid).some(({ workload }) => workload?.uid === otherUid);
  const isOwnStore = backendsOf(around, uid, isConfigured).some(
    ({ server }) => server.uid === otherUid && isStore(around, server),
  );
  return !isTraced && !isOwnStore;
};
