// SPDX-License-Identifier: Apache-2.0
/** Lists the requests that a proxy reports, and that count for no workload. */
import type { UnmatchedTraffic } from '../../base/domain/evidence/failing-route.ts';
import { counted } from '../../base/domain/text/format.ts';
import { askEachShard } from '../operator-pages.ts';
import type { Check, Finding } from './check.ts';

const MAX_LISTED = 10;

const REASONS: Readonly<Record<UnmatchedTraffic['reason'], string>> = {
  UnknownBackend:
    'no watched route has that name or host, or those of two namespaces have. Use an Ingress, HTTPRoute or IngressRoute with a name of its own',
  SeveralBackends:
    "the proxy does not say which backend got them. Send the proxy's spans, or scrape the pods' own metrics",
  NoSingleWorkload:
    "the backend has no watched pods, or those of several workloads. If it has pods, send the proxy's spans, or scrape the pods' own metrics",
};

const findingOf = (traffic: UnmatchedTraffic): Finding => {
  const { proxyNamespace, backend, reason, requests, errors } = traffic;
  const where = proxyNamespace && `, at the proxy in namespace ${proxyNamespace}`;
  const counts = `${counted(requests, 'request')} in five minutes, ${errors} failed${where}`;
  return {
    state: 'warning',
    says: `the traffic for ${JSON.stringify(backend)} matches no workload, so it can lead to no fix (${counts}): ${REASONS[reason] ?? reason}`,
  };
};

/** Says nothing without a response: other checks report an operator that is down. */
export const unmatchedTraffic: Check = async ({ cluster, operator }) => {
  const replies = await askEachShard(cluster, operator, {
    path: '/telemetry/proxies?limit=1000',
    leader: '',
  });
  const lists = replies.map(
    ({ page }): readonly UnmatchedTraffic[] => Object(page).unmatched ?? [],
  );
  // A shard does not know the routes and pods of the others, so a backend is unmatched only if every shard lists it.
  const isUnmatched = ({ backend, reason }: UnmatchedTraffic): boolean =>
    reason === 'SeveralBackends' ||
    lists.every((list) => list.some((each) => each.backend === backend));
  const unmatched = lists.flat().filter(isUnmatched);
  const all = [...new Map(unmatched.map((each) => [each.backend, each])).values()];
  const more: Finding = {
    state: 'warning',
    says: `the traffic for ${counted(all.length - MAX_LISTED, 'more backend')} matches no workload: the operator lists it at /telemetry/proxies`,
  };
  return [...all.slice(0, MAX_LISTED).map(findingOf), ...(all.length > MAX_LISTED ? [more] : [])];
};
