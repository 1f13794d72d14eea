// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the Secrets that a user should check after a refused login or a restart. Without kube-state-metrics their
 * changes are not observed, and they get no verdict.
 */

import { isRestartOnly, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import {
  hasError,
  isKnownOnlyByCalls,
} from '../../../../base/domain/diagnosis/changes/call-fit.ts';
import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { isJustBefore } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { usesOf } from '../../../../kubernetes/objects/configuration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Involved } from './involved.ts';

const MAX_SECRETS = 2;

export interface SecretsToCheck {
  /** `Reloaded`: the pods were restarted because these changed. `Restarted`: nothing says why they were. */
  readonly reason: 'LoginRefused' | 'Reloaded' | 'Restarted';
  readonly workload: Involved['workload'];
  readonly names: readonly string[];
}

const secretsOf = (pods: readonly ObservedPod[]): readonly string[] => [
  ...new Set(usesOf(pods).flatMap(({ kind, name }) => (kind === 'Secret' ? name : []))),
];

/**
 * Returns the Secrets whose change has restarted the pods, as far as the changed fields of the template show. Reloader
 * sets a variable that is named after the Secret: `STAKATER_DB_LOGIN_SECRET` for `db-login`. A chart's annotation, such
 * as `checksum/secret`, names none, so it counts for all Secrets of the pods.
 */
export const reloadedSecrets = (
  change: ObservedChange,
  pods: readonly ObservedPod[],
): readonly string[] =>
  (isRestartOnly(change) ? secretsOf(pods) : []).filter((name) =>
    change.fields.some(
      ({ path }) =>
        path.includes(`.STAKATER_${name.toUpperCase().replace(/[^A-Z\d]+/g, '_')}_SECRET`) ||
        /checksum.*secret/i.test(path),
    ),
  );

/** Higher for a Secret that is likelier to have the credentials. Each sign outweighs those that follow it. */
const scoreOf = (name: string, reloaded: readonly string[], server: string): number => {
  const wasReloaded = reloaded.includes(name);
  const namesServer = name.includes(server);
  const looksLikeLogin = /cred|pass|auth|login|db|token/.test(name);
  const looksLikeCertificate = /tls|cert/.test(name);
  return (
    4 * Number(wasReloaded) +
    2 * Number(namesServer) +
    Number(looksLikeLogin) -
    Number(looksLikeCertificate)
  );
};

interface Hints {
  /** The name of the first suspect. */
  readonly server: string | undefined;
  /** The last change of the cause's template, if no change is a suspect. */
  readonly template: WeighedChange | undefined;
}

/** Returns the likeliest Secrets first, or `undefined` if nothing points to a Secret. */
export const secretsToCheck = (
  state: Pick<ClusterState, 'podsOf'>,
  involved: readonly Involved[],
  fault: FaultFacts,
  { server = '', template }: Hints,
): SecretsToCheck | undefined => {
  const podsOf = ({ workload }: Involved) => state.podsOf(workload.uid ?? '');
  const isLoginRefused = hasError(fault, 'LoginRefused');
  const wasRestarted =
    template && isRestartOnly(template.change) && isJustBefore(template.change, fault);
  if (!isLoginRefused && !wasRestarted) return undefined;

  const reloaded = wasRestarted ? reloadedSecrets(template.change, podsOf(template)) : [];
  const newPodsFail = fault.kind === 'Rollout' || fault.outage;
  // The pods fail since they were restarted for certain Secrets, so exactly those are named.
  if (template && reloaded.length > 0 && !isLoginRefused && newPodsFail)
    return {
      reason: 'Reloaded',
      workload: template.workload,
      names: reloaded.slice(0, MAX_SECRETS),
    };

  // Otherwise the Secrets of the client are ranked. If the cause is a server that refuses the calls, the client is its
  // caller. If not, the cause itself is the client.
  const clientRole = isKnownOnlyByCalls(fault) ? 'caller' : 'cause';
  const client = involved.find(
    (each) => each.role === clientRole && secretsOf(podsOf(each)).length > 0,
  );
  if (client === undefined) return undefined;
  return {
    reason: isLoginRefused ? 'LoginRefused' : 'Restarted',
    workload: client.workload,
    names: secretsOf(podsOf(client))
      .toSorted((a, b) => scoreOf(b, reloaded, server) - scoreOf(a, reloaded, server))
      .slice(0, MAX_SECRETS),
  };
};
