// SPDX-License-Identifier: Apache-2.0
/** The failures of a route that is not known, or that its proxy may not report on, count for no backend. */
import type { Disturbance, Suspect } from '../../base/domain/diagnosis/disturbance.ts';
import type { Use } from '../core/stores.ts';
import { RequestLedger } from '../requests/ledger.ts';

/** They look like the proxy's own, or like a backend that does not respond because it sends no span. */
export const passedOnIn = (found: Disturbance, use: Use): Pick<Disturbance, 'passedOn'> => {
  const [first] = found.suspects;
  const groupOf = ({ party }: Pick<Suspect, 'party'>) =>
    use(RequestLedger).groupOf(party.workload?.uid ?? '');
  const isBackend = first.kind === 'Silent' && !first.isFact && groupOf(first) === undefined;
  if (!isBackend && first.kind !== 'Code') return {};
  const proxy = (isBackend ? found.victims : [first])
    .map((each) => groupOf(each)?.proxy)
    .find((each) => each && !each.isSuspect && each.passedOnMs >= found.onsetMs);
  return proxy ? { passedOn: { isTrusted: proxy.isTrusted } } : {};
};
