// SPDX-License-Identifier: Apache-2.0
/** The objects of the demo: a Helm release of three services, and what the chart of Homeostat installs. */
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import {
  admissionPlace,
  admissionSpecs,
  permissionPolicies,
  proposerPolicy,
} from '../../control/change/approval/admission-policy.ts';
import { healingPolicySpecSchema } from '../../control/registered.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import type { ModelApiServer, ModelObject } from '../simulate/api-server.ts';

export const SHOP = 'shop';
export const REVERT_SECRET = { namespace: 'homeostat-system', name: 'homeostat-revert' } as const;
export const SECRETS = { group: '', resource: 'secrets' } as const;
export const DEPLOYMENTS = { group: 'apps', resource: 'deployments' } as const;

const GOOD = { version: '1.1.0', data: { CURRENCY: 'EUR', PRICE_FORMAT: 'decimal' } };
const BAD = { version: '1.2.0', data: { CURRENCY: 'EUR', PRICE_FORMAT: 'cents' } };

const POLICY = {
  mode: 'Approve',
  targets: [
    {
      name: SHOP,
      kind: 'Deployment',
      selector: { matchLabels: { 'app.kubernetes.io/part-of': SHOP } },
    },
  ],
  triggers: [{ name: 'errors', errorRate: {} }],
  actions: [{ name: 'undo', revert: {} }],
};

export const installHomeostat = (server: ModelApiServer): void => {
  for (const name of [SHOP, REVERT_SECRET.namespace])
    server.put(BUILT_IN.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  const own = admissionPlace(REVERT_SECRET.namespace, 'homeostat');
  const group = 'admissionregistration.k8s.io';
  for (const { place, specs } of [
    { place: own, specs: admissionSpecs(own) },
    proposerPolicy(own),
    ...Object.values(permissionPolicies(own)),
  ]) {
    const metadata = { name: place.name };
    server.put(
      { group, resource: 'validatingadmissionpolicies' },
      { metadata, spec: specs.policy },
    );
    server.put(
      { group, resource: 'validatingadmissionpolicybindings' },
      { metadata, spec: specs.binding },
    );
  }
  server.put(SECRETS, { metadata: REVERT_SECRET });
  server.put(
    { group: 'homeostat.dev', resource: 'healingpolicies' },
    {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingPolicy',
      metadata: { namespace: SHOP, name: SHOP },
      spec: healingPolicySpecSchema.parse(POLICY),
    },
  );
};

/** Writes an object, with the marks that Helm leaves on it. */
const apply = (
  server: ModelApiServer,
  kind: 'ConfigMap' | 'Deployment',
  name: string,
  content: object,
): void => {
  const [type, apiVersion, part] =
    kind === 'Deployment'
      ? [DEPLOYMENTS, 'apps/v1', 'spec']
      : [{ group: '', resource: 'configmaps' }, 'v1', 'data'];
  const live = server.find(type, { namespace: SHOP, name });
  const fieldsV1 = {
    [`f:${part}`]: Object.fromEntries(Object.keys(content).map((key) => [`f:${key}`, {}])),
  };
  const time = new Date(server.nowMs()).toISOString();
  const metadata = {
    ...live?.metadata,
    namespace: SHOP,
    name,
    generation: (live?.metadata.generation ?? 0) + 1,
    labels: { 'app.kubernetes.io/part-of': SHOP },
    annotations: {
      ...live?.metadata.annotations,
      'meta.helm.sh/release-name': SHOP,
      'meta.helm.sh/release-namespace': SHOP,
    },
    managedFields: [
      { manager: 'helm', operation: 'Update', apiVersion, time, fieldsType: 'FieldsV1', fieldsV1 },
    ],
  };
  server.put(type, { ...live, apiVersion, kind, metadata, [part]: content });
};

const deploy = (
  server: ModelApiServer,
  name: string,
  { version, data }: { version: string; data: object },
): void => {
  apply(server, 'ConfigMap', `${name}-config`, data);
  const container = {
    name: 'app',
    image: `registry.example.com/${name}:${version}`,
    envFrom: [{ configMapRef: { name: `${name}-config` } }],
  };
  apply(server, 'Deployment', name, {
    replicas: 3,
    selector: { matchLabels: { app: name } },
    strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '100%', maxUnavailable: 0 } },
    template: {
      metadata: {
        labels: { app: name, 'helm.sh/chart': `${name}-${version}` },
        annotations: { 'checksum/config': hashName('sum', [JSON.stringify(data)]) },
      },
      spec: { containers: [container] },
    },
  });
};

export const installShop = (server: ModelApiServer): void => {
  deploy(server, 'gateway', { version: '2.4.1', data: { UPSTREAM: 'web' } });
  deploy(server, 'web', GOOD);
  deploy(server, 'catalog', { version: '3.0.2', data: { PAGE_SIZE: '20' } });
};

export const upgradeShop = (server: ModelApiServer): void => deploy(server, 'web', BAD);

export const hasBug = (pod: ModelObject): boolean =>
  pod.spec.containers[0].image.endsWith(`/web:${BAD.version}`);
