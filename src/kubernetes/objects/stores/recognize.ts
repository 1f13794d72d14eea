// SPDX-License-Identifier: Apache-2.0
/** Finds the database in a StatefulSet: for `doctor`, for `manifests quorum` and for `--watch-stores`. Pure. */
import { CLIENT_PORT, type QuorumTarget } from '../../../api/quorum.ts';
import type { WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { RecognizedStore } from '../../../base/domain/cluster/group-standing.ts';
import { typeOf } from '../../../base/domain/cluster/workload-kinds.ts';
import { workloadFacts } from '../pod-facts.ts';
import { at, listAt, textAt, textsAt } from '../raw-json.ts';
import { layoutOf } from './patroni-layout.ts';
import { locate } from './sentinel-layout.ts';

export type System = QuorumTarget['system'];

/** Percona's operator sets it too. */
const CRUNCHY_SCOPE = 'postgres-operator.crunchydata.com/patroni';
/** Its parts are bounded, because the operator reads the templates of every namespace. */
const ETCD_URL =
  /listen.client.urls[=\s]{1,64}["']?(https?):\/\/[^\s,]{0,255}?:(\d{1,5})(?=[\s,"']|$)/i;
const TLS =
  /^((REDIS|VALKEY)_TLS_ENABLED=(yes|true)$|(PATRONI_RESTAPI_CERTFILE|SSL_RESTAPI_CERTIFICATE_FILE)=.)/m;

const nameOf = (set: object): string => textAt(set, 'metadata', 'name');
const templateOf = (set: object): unknown => at(set, 'spec', 'template');
const containersOf = (set: object) => listAt(templateOf(set), 'spec', 'containers');

export const podLabelsOf = (set: object) => textsAt(templateOf(set), 'metadata', 'labels');

/** Variables, commands and arguments, one a line. */
const settingsOf = (set: object): string =>
  containersOf(set)
    .flatMap((container) => [
      ...listAt(container, 'env').map((each) => `${textAt(each, 'name')}=${textAt(each, 'value')}`),
      ...listAt(container, 'command'),
      ...listAt(container, 'args'),
    ])
    .join('\n');

export const patroniLayoutOf = (set: object) =>
  layoutOf({ template: templateOf(set), target: { system: 'patroni' }, pods: [] });

export const systemOf = (set: object): System | undefined => {
  const runs = (program: RegExp): boolean =>
    containersOf(set).some((each) =>
      program.test(
        textAt(each, 'image')
          .replace(/^.*\//, '')
          .replace(/[:@].*/, ''),
      ),
    );
  if (
    runs(/^(patroni|spilo(-.*)?)$/) ||
    /^(PATRONI_(NAME|SCOPE)|SPILO_\w+)=/m.test(settingsOf(set))
  )
    return 'patroni';
  const group = { template: templateOf(set), target: { system: 'sentinel' } } as const;
  if (locate(group, 'server').container && locate(group, 'sentinel').container) return 'sentinel';
  return runs(/^etcd$/) || ETCD_URL.test(settingsOf(set)) ? 'etcd' : undefined;
};

const scopeOf = (set: object): string | undefined =>
  systemOf(set) === 'patroni'
    ? (podLabelsOf(set)[CRUNCHY_SCOPE] ?? patroniLayoutOf(set).scope)
    : undefined;

/** Names the other StatefulSets that run members of the same Patroni cluster. */
export const otherPartsOf = (set: object, neighbors: readonly object[]): readonly string[] => {
  const scope = scopeOf(set);
  if (scope === undefined) return [];
  return neighbors
    .filter((each) => each !== set && at(each, 'spec', 'replicas') !== 0 && scopeOf(each) === scope)
    .map(nameOf);
};

export interface Access {
  readonly target: QuorumTarget;
  /** The ports that the operator connects to; the first is that of clients. */
  readonly ports: readonly [number, ...number[]];
}

export const accessOf = (set: object, system: System): Access => {
  const settings = settingsOf(set);
  const [, scheme, port = CLIENT_PORT] = (system === 'etcd' && ETCD_URL.exec(settings)) || [];
  const hasTlsPort = containersOf(set)
    .flatMap((each) => listAt(each, 'ports'))
    .some((each) => /sentinel.*tls|tls.*sentinel/.test(textAt(each, 'name')));
  const target: QuorumTarget = {
    system,
    ...(Number(port) !== CLIENT_PORT && { port: Number(port) }),
    ...((scheme === 'https' || hasTlsPort || TLS.test(settings)) && {
      serverName: `{pod}.${textAt(set, 'spec', 'serviceName') || nameOf(set)}.${textAt(set, 'metadata', 'namespace')}.svc.cluster.local`,
    }),
  };
  if (system === 'etcd') return { target, ports: [Number(port)] };
  if (system === 'patroni') {
    const { postgresPort, apiPort } = patroniLayoutOf(set);
    return { target, ports: [postgresPort, apiPort] };
  }
  const group = { template: templateOf(set), target };
  return { target, ports: [locate(group, 'server').port, locate(group, 'sentinel').port] };
};

/** Reads a StatefulSet's template, or the result that the cache keeps in its place. */
export const storeOf = (set: object): Pick<WorkloadFacts, 'store'> => {
  const kept = at(set, 'store') as RecognizedStore | undefined;
  if (kept !== undefined) return { store: kept };
  const system = systemOf(set);
  if (system === undefined) return {};
  const scope = scopeOf(set)?.slice(0, 253);
  return { store: { target: accessOf(set, system).target, ...(scope && { scope }) } };
};

/** Reads a workload, and the store in it if it is a StatefulSet. */
export const workloadWithStore = (raw: object, kind: string): WorkloadFacts | null => {
  const facts = workloadFacts(raw, typeOf(kind));
  return facts && kind === 'StatefulSet' ? { ...facts, ...storeOf(raw) } : facts;
};

export type StoreWorkload = WorkloadFacts & { readonly store: RecognizedStore };

/** Lists the stores of one namespace that can be watched: those with several members, all in one StatefulSet. */
export const storesAmong = (workloads: readonly WorkloadFacts[]): readonly StoreWorkload[] => {
  const running = workloads.filter(
    (each): each is StoreWorkload => each.store !== undefined && each.desiredReplicas > 0,
  );
  const parts = Map.groupBy(running, ({ store }) => store.scope);
  return running.filter(
    ({ store: { scope }, desiredReplicas }) =>
      desiredReplicas > 1 && (scope === undefined || parts.get(scope)?.length === 1),
  );
};
