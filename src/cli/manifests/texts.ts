// SPDX-License-Identifier: Apache-2.0
import { stringify } from 'yaml';
import { customResourceDefinition } from '../../api/crd.ts';
import { kinds } from '../../api/kinds.ts';
import { admissionPlace, admissionSpecs } from '../../control/change/approval/admission-policy.ts';
import { registered } from '../../control/registered.ts';
import { DEFAULT_NAME, DEFAULT_PLACE } from '../defaults.ts';
import { COLLECTOR } from './collector.ts';
import { permissionObjects } from './permissions.ts';

type Options = Readonly<Record<string, unknown>>;

const definitions = (): string =>
  kinds(registered)
    .map((kind) =>
      stringify(customResourceDefinition(kind), { lineWidth: 0, aliasDuplicateObjects: false }),
    )
    .join('---\n');

const collector = (options: Options): string => {
  const operator = String(options['operator'] ?? DEFAULT_PLACE);
  const sent = COLLECTOR.replaceAll(DEFAULT_PLACE, operator).replace(
    /\$\{env:K8S_NODE_IP\}/,
    (host) => (options['ipv6'] === true ? `[${host}]` : host),
  );
  return options['insecureKubelet'] === true
    ? sent.replace('insecure_skip_verify: false', 'insecure_skip_verify: true')
    : sent;
};

/** kubectl reads YAML 1.1, in which an unquoted `on` or `no` is a boolean. */
export const written = (objects: readonly object[]): string =>
  objects
    .map((object) =>
      stringify(object, { lineWidth: 0, aliasDuplicateObjects: false, compat: 'yaml-1.1' }),
    )
    .join('---\n');

const approvals = (options: Options): string => {
  const operator = String(options['operator'] ?? DEFAULT_PLACE);
  const place = admissionPlace(operator, String(options['leaseName'] ?? DEFAULT_NAME));
  const { policy, binding } = admissionSpecs(place);
  const apiVersion = 'admissionregistration.k8s.io/v1';
  const [kind, metadata] = ['ValidatingAdmissionPolicy', { name: place.name }];
  return written([
    { apiVersion, kind, metadata, spec: policy },
    { apiVersion, kind: `${kind}Binding`, metadata, spec: binding },
  ]);
};

const permissions = (options: Options): string =>
  written(
    permissionObjects({
      namespace: String(options['operator'] ?? DEFAULT_PLACE),
      account: String(options['account'] ?? DEFAULT_NAME),
      leaseName: String(options['leaseName'] ?? DEFAULT_NAME),
      watched: String(options['watch'] ?? '')
        .split(',')
        .filter(Boolean),
      shards: String(options['shards'] ?? '')
        .split(',')
        .filter(Boolean),
    }),
  );

/** What can be printed, each with the options of the subcommand. */
export const TEXTS: Readonly<Record<string, (options: Options) => string>> = {
  approvals,
  collector,
  kinds: definitions,
  permissions,
};
