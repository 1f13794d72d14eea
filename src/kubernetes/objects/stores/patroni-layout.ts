// SPDX-License-Identifier: Apache-2.0
/**
 * What a pod template says of Patroni: in Patroni's own variables, or in those from which Spilo, the image of Zalando's
 * operator, writes its configuration. Settings that are only in a file are not seen, so each has a default.
 */
import type { QuorumTarget } from '../../../api/quorum.ts';
import { at, countAt, listAt, textAt, textsAt } from '../raw-json.ts';

interface Labeled {
  readonly labels: Readonly<Record<string, string>>;
}

/** A kind of object in which Patroni can keep its records. */
export type Store = 'endpoints' | 'configmaps';

/** How Patroni is set up in the pods of a group. */
export interface Layout {
  /** Empty if the template is not known. */
  readonly container: string;
  readonly apiPort: number;
  readonly postgresPort: number;
  readonly scope: string | undefined;
  /** Where the leader's record may be. */
  readonly stores: readonly Store[];
  readonly isCitus: boolean;
  readonly isPersistent: boolean | undefined;
  /** The key of the label that marks the pod as primary, if it has one. */
  primaryLabelOf(pod: Labeled): string | undefined;
}

type Variables = Readonly<Record<string, string | undefined>>;

/** A value that is empty, comes from elsewhere or ends in a reference to another variable is not known. */
const variablesOf = (container: unknown): Variables =>
  Object.fromEntries(
    listAt(container, 'env').map((each) => {
      const value = textAt(each, 'value');
      return [textAt(each, 'name'), value === '' || value.endsWith(')') ? undefined : value];
    }),
  );

const runsPatroni = (container: unknown): boolean =>
  Object.keys(variablesOf(container)).some((name) => /^(PATRONI_|SPILO_|SCOPE$)/.test(name));

const portOf = (container: unknown, address: string | undefined, names: RegExp) => {
  const named = listAt(container, 'ports').find((each) => names.test(textAt(each, 'name')));
  const given = Number(/(?:^|:)(\d+)$/.exec(address ?? '')?.[1]);
  return [given, countAt(named, 0, 'containerPort')].find((port) => port > 0 && port < 65_536);
};

const storesOf = (env: Variables): readonly Store[] => {
  const useEndpoints = env['PATRONI_KUBERNETES_USE_ENDPOINTS'];
  if (useEndpoints) return [/^(on|true|yes|1)$/i.test(useEndpoints) ? 'endpoints' : 'configmaps'];
  // Spilo takes any text for true.
  if (env['DCS_ENABLE_KUBERNETES_API'] && env['KUBERNETES_USE_CONFIGMAPS']) return ['configmaps'];
  return ['endpoints', 'configmaps'];
};

const persistenceOf = (template: unknown, container: unknown, env: Variables) => {
  const data = env['PATRONI_POSTGRESQL_DATA_DIR'] ?? env['PGDATA'] ?? env['PGROOT'];
  const pathOf = (mount: unknown): string => textAt(mount, 'mountPath').replace(/\/?$/, '/');
  const [mount] = listAt(container, 'volumeMounts')
    .filter((each) => data !== undefined && `${data}/`.startsWith(pathOf(each)))
    .toSorted((a, b) => pathOf(b).length - pathOf(a).length);
  if (mount === undefined) return undefined;
  // The volume of a claim template is not listed in the pod template.
  const volume = listAt(template, 'spec', 'volumes').find(
    (each) => textAt(each, 'name') === textAt(mount, 'name'),
  );
  return (at(volume, 'emptyDir') ?? at(volume, 'ephemeral')) === undefined;
};

/** Reads the layout; any template gives one. */
export const layoutOf = ({
  template,
  target,
  pods,
}: {
  readonly template: unknown;
  readonly target: QuorumTarget;
  readonly pods: readonly Labeled[];
}): Layout => {
  const containers = listAt(template, 'spec', 'containers');
  const container = containers.find(runsPatroni) ?? containers[0];
  const env = variablesOf(container);
  const setting = (name: string) => env[`PATRONI_KUBERNETES_${name}`] ?? env[`KUBERNETES_${name}`];
  const common = textsAt(template, 'metadata', 'labels');
  const [roleLabel, leaderValue] = [setting('ROLE_LABEL'), setting('LEADER_LABEL_VALUE')];
  // A label that the template gives to every pod says nothing of roles.
  const keys = (roleLabel ? [roleLabel] : ['role', 'spilo-role']).filter((key) => !(key in common));
  const values = leaderValue ? [leaderValue] : ['primary', 'master'];
  const [api, postgres] = [
    env['PATRONI_RESTAPI_LISTEN'] ?? env['APIPORT'],
    env['PATRONI_POSTGRESQL_LISTEN'] ?? env['PGPORT'],
  ];
  return {
    container: textAt(container, 'name'),
    apiPort: target.port ?? portOf(container, api, /^(patroni|(rest-?)?api)/) ?? 8008,
    postgresPort: portOf(container, postgres, /^(postgres(ql)?|pg)$/) ?? 5432,
    scope:
      target.clusterName ??
      env['PATRONI_SCOPE'] ??
      env['SCOPE'] ??
      common[setting('SCOPE_LABEL') ?? 'cluster-name'],
    stores: storesOf(env),
    isCitus: 'PATRONI_CITUS_GROUP' in env || pods.some(({ labels }) => 'citus-group' in labels),
    isPersistent: persistenceOf(template, container, env),
    primaryLabelOf: ({ labels }) => keys.find((key) => values.includes(labels[key] ?? '')),
  };
};
