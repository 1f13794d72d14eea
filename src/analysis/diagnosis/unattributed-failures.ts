// SPDX-License-Identifier: Apache-2.0
/** The failures of a route that is not known, or that its proxy may not report on, count for no backend. */
import type { Disturbance, Suspect } from '../../base/domain/disturbance.ts';
import type { Use } from '../core/stores.ts';
import { RequestLedger } from '../requests/ledger.ts';

/**
 * They look like the proxy's own, or like a backend that does not respond because it sends no span. This keeps the fault,
 * which nothing else may report, but withdraws both claims.
 */
export const withUnattributedFailures = (found: Disturbance, use: Use): Disturbance => {
  const [first, ...others] = found.suspects;
  const groupOf = ({ party }: Pick<Suspect, 'party'>) =>
    use(RequestLedger).groupOf(party.workload?.uid ?? '');
  const isBackend = first.kind === 'Silent' && !first.isFact && groupOf(first) === undefined;
  if (!isBackend && first.kind !== 'Code') return found;
  const proxy = (isBackend ? found.victims : [first])
    .map((each) => groupOf(each)?.proxy)
    .find((each) => each && !each.isSuspect && each.passedOnMs >= found.onsetMs);
  if (proxy === undefined) return found;
  const why = proxy.isTrusted
    ? 'no watched route says whose they are'
    : 'they count for its backends only if the chart value prometheus.trustedNamespaces has its namespace';
  return {
    ...found,
    suspects: [{ ...first, kind: isBackend ? 'Code' : 'Upstream', podUid: null }, ...others],
    doubt: `a proxy passes these failures on, and ${why}`,
  };
};
