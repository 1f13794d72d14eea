// SPDX-License-Identifier: Apache-2.0
/** Finds the database in a StatefulSet, with the same rules for ports and labels as the operator. Pure. */
import { CLIENT_PORT, type QuorumTarget } from '../../api/quorum.ts';
import { layoutOf } from '../../control/quorum/adapters/patroni/layout.ts';
import { locate } from '../../control/quorum/adapters/sentinel/layout.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';

export type System = QuorumTarget['system'];

/** Percona's operator sets it too. */
const CRUNCHY_SCOPE = 'postgres-operator.crunchydata.com/patroni';
const ETCD_URL = /listen.client.urls[=\s]+["']?(https?):\/\/[^\s,]*?:(\d+)(?=[\s,"']|$)/i;
const TLS =
  /^((REDIS|VALKEY)_TLS_ENABLED=(yes|true)$|(PATRONI_RESTAPI_CERTFILE|SSL_RESTAPI_CERTIFICATE_FILE)=.)/m;

const templateOf = (set: KubeObject): unknown => at(set, 'spec', 'template');
const containersOf = (set: KubeObject) => listAt(templateOf(set), 'spec', 'containers');

export const podLabelsOf = (set: KubeObject) => textsAt(templateOf(set), 'metadata', 'labels');

/** Variables, commands and arguments, one a line. */
const settingsOf = (set: KubeObject): string =>
  containersOf(set)
    .flatMap((container) => [
      ...listAt(container, 'env').map((each) => `${textAt(each, 'name')}=${textAt(each, 'value')}`),
      ...listAt(container, 'command'),
      ...listAt(container, 'args'),
    ])
    .join('\n');

export const patroniLayoutOf = (set: KubeObject) =>
  layoutOf({ template: templateOf(set), target: { system: 'patroni' }, pods: [] });

export const systemOf = (set: KubeObject): System | undefined => {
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

const scopeOf = (set: KubeObject): string | undefined =>
  systemOf(set) === 'patroni'
    ? (podLabelsOf(set)[CRUNCHY_SCOPE] ?? patroniLayoutOf(set).scope)
    : undefined;

/** Names the other StatefulSets that run members of the same Patroni cluster. */
export const otherPartsOf = (set: KubeObject, all: readonly KubeObject[]): readonly string[] => {
  const [scope, { name, namespace }] = [scopeOf(set), set.metadata];
  if (scope === undefined) return [];
  return all
    .filter(({ metadata }) => metadata.namespace === namespace && metadata.name !== name)
    .filter((each) => at(each, 'spec', 'replicas') !== 0 && scopeOf(each) === scope)
    .map(({ metadata }) => metadata.name);
};

export interface Access {
  readonly target: QuorumTarget;
  /** The ports that the operator connects to; the first is that of clients. */
  readonly ports: readonly [number, ...number[]];
}

export const accessOf = (set: KubeObject, system: System): Access => {
  const settings = settingsOf(set);
  const [, scheme, port = CLIENT_PORT] = (system === 'etcd' && ETCD_URL.exec(settings)) || [];
  const hasTlsPort = containersOf(set)
    .flatMap((each) => listAt(each, 'ports'))
    .some((each) => /sentinel.*tls|tls.*sentinel/.test(textAt(each, 'name')));
  const target: QuorumTarget = {
    system,
    ...(Number(port) !== CLIENT_PORT && { port: Number(port) }),
    ...((scheme === 'https' || hasTlsPort || TLS.test(settings)) && {
      serverName: `{pod}.${textAt(set, 'spec', 'serviceName') || set.metadata.name}.${set.metadata.namespace}.svc.cluster.local`,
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
