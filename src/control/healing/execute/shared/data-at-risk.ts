// SPDX-License-Identifier: Apache-2.0
/** What the replacement of a pod may lose. No list of programs is complete, so how the pod is deployed counts too. */
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import type { ActionFacts } from '../action.ts';

/** Says why a pod may keep data in files, as a clause; `null`: nothing suggests it. */
export const whyHoldsFiles = (pod: PodFacts): string | null =>
  whyStateful(pod) ?? (pod.localVolume ? `can write to volume ${pod.localVolume}` : null);

/**
 * Says why a restart may lose data; `null`: nothing suggests it. A store counts without a volume too: its new pod is
 * empty, answers without errors, and so passes any verification.
 */
export const dataAtRisk = ({ target }: Pick<ActionFacts, 'target'>): string | null => {
  const why = whyHoldsFiles(target) ?? (target.runsStore ? 'runs a data store' : null);
  return why && `pod ${target.name} ${why}, so a restart may lose data or interrupt writes`;
};

/** Applies `restart.stateful`. The guard `quorum` makes the restart of a member safe, unless its files are lost. */
export const stateAtRisk = (
  facts: Pick<ActionFacts, 'target' | 'policyParams' | 'isQuorumGroup'>,
): string | null => {
  const { target, policyParams, isQuorumGroup } = facts;
  const isGuarded = isQuorumGroup && (target.writableVolume || !target.localVolume);
  return isGuarded || at(policyParams, 'stateful') === 'Allow' ? null : dataAtRisk(facts);
};

/**
 * Images of programs that keep nothing worth saving, although charts give them writable volumes or a StatefulSet. The
 * name must come last before the tag or digest, as in `bitnami/pgbouncer:1.23`, so `haproxy-exporter` does not match.
 */
const WITHOUT_DATA =
  /(?:^|[/-])(?:pgbouncer|pgpool|pgcat|odyssey|maxscale|mysql-router|haproxy|envoy|twemproxy|cloud-sql-proxy|memcached)(?:[:@][^/]*)?$/;

/** Returns whether a pod runs a known proxy or cache. */
export const holdsNoData = (rawPod: unknown): boolean =>
  WITHOUT_DATA.test(textAt(listAt(rawPod, 'spec', 'containers')[0], 'image'));
