// SPDX-License-Identifier: Apache-2.0
/** The failures of a route that is not known, or that its proxy may not report on, look like the proxy's own. */
import type { Disturbance } from '../../base/domain/disturbance.ts';
import type { Use } from '../core/stores.ts';
import { RequestLedger } from '../requests/ledger.ts';

/** Keeps the fault, which nothing else may report, but takes the blame off the proxy's pods. */
export const withUnattributedFailures = (found: Disturbance, use: Use): Disturbance => {
  const [first, ...others] = found.suspects;
  const proxy = use(RequestLedger).groupOf(first.party.workload?.uid ?? '')?.proxy;
  if (first.kind !== 'Code' || !proxy || proxy.isSuspect || proxy.passedOnMs < found.onsetMs)
    return found;
  const why = proxy.isTrusted
    ? 'no watched route says which'
    : 'to find out which, add its namespace to the chart value prometheus.trustedNamespaces';
  return {
    ...found,
    suspects: [{ ...first, kind: 'Upstream', podUid: null }, ...others],
    doubt: `it is a proxy, and may only pass on the failures of a backend; ${why}`,
  };
};
