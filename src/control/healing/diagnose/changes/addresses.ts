// SPDX-License-Identifier: Apache-2.0
/**
 * Finds what a workload depended on while it was healthy, from its manifests of that time. Traces miss the calls of
 * many clients, but their settings name the host.
 */

import type { Versions } from '../../../../base/domain/actions/revert.ts';
import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { ObjectName } from '../../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import {
  configMapsOf,
  configurationOf,
  settingsOf,
} from '../../../../kubernetes/objects/configuration.ts';
import { at, listAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { fitsLabels } from '../../detect/availability/services.ts';

export interface Needs {
  readonly configMaps: readonly string[];
  /** Each word in the workload's settings that could be the name of a Service. */
  readonly hosts: ReadonlySet<string>;
}

/** Reads the ConfigMaps and the possible host names from the manifests that a workload had before `beforeMs`. */
export const needsOf = (versions: Versions, workload: ObjectName, beforeMs: UnixMs): Needs => {
  const manifestOf = (object: ObjectName): unknown =>
    JSON.parse(versions.before(object, beforeMs)?.manifest ?? '{}');
  const template = at(manifestOf(workload), 'spec', 'template');
  const configMaps = configMapsOf([configurationOf(template)]);
  const settings = [
    ...listAt(template, 'spec', 'containers').flatMap(settingsOf),
    ...configMaps.flatMap((name) =>
      Object.values(textsAt(manifestOf({ ...workload, kind: 'ConfigMap', name }), 'data')),
    ),
  ];
  // Splits at every character that a Service's name cannot have: `postgres://db:5432` gives `postgres`, `db` and
  // `5432`.
  return { configMaps, hosts: new Set(settings.join(' ').split(/[^\w-]+/)) };
};

/** Returns a function that tests whether a workload is behind a Service that one of the hosts names. */
export const addressedBy = (
  state: Pick<ClusterState, 'services' | 'podsOf' | 'workloads'>,
  namespace: string,
  { hosts }: Needs,
): ((workloadUid: string) => boolean) => {
  const services = state
    .services()
    .filter((service) => service.namespace === namespace && hosts.has(service.name));
  // A Service selects pods, but a workload that is scaled to zero, or was just scaled up again, has none. Such a
  // workload is matched by the labels of its pod template instead.
  const withoutPods = state
    .workloads(namespace)
    .filter(
      ({ ref, desiredReplicas }) => desiredReplicas === 0 || state.podsOf(ref.uid).length === 0,
    );
  return (uid) =>
    services.some((service) => {
      if (withoutPods.some((workload) => workload.ref.uid === uid && fitsLabels(service, workload)))
        return true;
      return state
        .podsOf(uid)
        .some(({ facts }) => selectorMatches({ matchLabels: service.selector }, facts.labels));
    });
};
