// SPDX-License-Identifier: Apache-2.0
/** Looks for request metrics that are not read, so that `doctor` can propose their declarations. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ProposedMetric } from '../../base/domain/telemetry/polled.ts';
import { NO_CALLEE, NOT_OUTGOING, STATUS_LABELS, withBuiltIn } from '../declared/built-in.ts';
import { namesOf } from '../declared/declaration.ts';
import { readDeclarations, unitInName } from '../declared/setting.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { anyOf, equalTo, matching, ORIGINS, select } from './promql.ts';
import { queryAt } from './query-api.ts';
import type { SeriesFilter } from './source.ts';

const MAX_NAMESPACES = 100;
const MAX_PROPOSED = 10;
const CANDIDATE =
  '.*(requests?|responses?|handled)_total|.*(http|rpc|request|response).*_(seconds|milliseconds|ms)_count';
/** These count scrapes, or repeat what another metric of the same program provides. */
const NEEDLESS =
  /^(?:promhttp|traefik|envoy|haproxy|istio|nginx_ingress|flask|django)_|^(?:control|route|inbound)_/;

const proposalOf = (series: string, statusLabel: string): ProposedMetric => {
  const name = series.replace(/_count$/, '');
  const unit = unitInName(name);
  const type = unit ? { type: 'histogram', unit } : { type: 'counter' };
  return {
    name,
    fields: { ...type, statusLabel, ...(statusLabel === 'grpc_code' && { protocol: 'grpc' }) },
  };
};

const stemOf = (name: string): string => name.replace(/(?:request|response|handl).*/, '');

/** Returns nothing if the store refuses the search, as some do without the name of a metric. */
export const readProposals = async (
  api: JsonApi,
  namespaces: readonly string[],
  { matchLabels, declaredMetrics = [] }: SeriesFilter,
  atMs: UnixMs,
): Promise<readonly ProposedMetric[]> => {
  const names = anyOf(namespaces.slice(0, MAX_NAMESPACES));
  const shared = [
    `__name__=~"${CANDIDATE}"`,
    matching([...NOT_OUTGOING, ...NO_CALLEE]),
    ...equalTo(matchLabels),
  ];
  const found: ProposedMetric[] = [];
  try {
    for (const origin of ORIGINS)
      for (const label of [...STATUS_LABELS, 'grpc_code']) {
        const isGood = `${label}=~"${label === 'grpc_code' ? 'OK' : '200|2xx|2XX'}"`;
        const query = `group by(__name__)(${select('', [...shared, `${origin}=~${names}`, isGood])})`;
        for (const { labels } of await queryAt(api, query, atMs))
          found.push(proposalOf(labels['__name__'] ?? '', label));
      }
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
  }
  const read = new Set(withBuiltIn(declaredMetrics).flatMap(namesOf));
  const valid = found
    .filter(
      ({ name, fields }) =>
        !NEEDLESS.test(name) && readDeclarations({ [name]: fields }).problems.length === 0,
    )
    .sort((a, b) => a.name.localeCompare(b.name));
  // A histogram says all that the counter beside it does.
  const timed = new Set(
    valid.filter(({ fields }) => fields['unit']).map(({ name }) => stemOf(name)),
  );
  return valid
    .filter(({ name }, at) => !read.has(name) && valid[at - 1]?.name !== name)
    .filter(({ name, fields }) => fields['unit'] || !timed.has(stemOf(name)))
    .slice(0, MAX_PROPOSED);
};
