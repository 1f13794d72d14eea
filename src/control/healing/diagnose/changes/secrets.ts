// SPDX-License-Identifier: Apache-2.0
/** Finds the Secrets that are worth a look. Homeostat reads none, so they get no verdict. No I/O. */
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

/** Reloader names its variable after the Secret, and charts their checksum after the template of all Secrets. */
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

/**
 * Those with a name like that of the server or of a login come first.
 * @param template the last change of the cause's template, if no change is a suspect
 */
export const secretsToCheck = (
  state: Pick<ClusterState, 'podsOf'>,
  involved: readonly Involved[],
  fault: FaultFacts,
  {
    server = '',
    template,
  }: { readonly server: string | undefined; readonly template: WeighedChange | undefined },
): SecretsToCheck | undefined => {
  const podsOf = ({ workload }: Involved) => state.podsOf(workload.uid ?? '');
  const isLogin = hasError(fault, 'LoginRefused');
  const isRestarted =
    template && isRestartOnly(template.change) && isJustBefore(template.change, fault);
  if (!isLogin && !isRestarted) return undefined;
  const reloaded = isRestarted ? reloadedSecrets(template.change, podsOf(template)) : [];
  if (template && reloaded.length > 0 && !isLogin && (fault.kind === 'Rollout' || fault.outage))
    return {
      reason: 'Reloaded',
      workload: template.workload,
      names: reloaded.slice(0, MAX_SECRETS),
    };
  const rankOf = (name: string): number =>
    4 * Number(reloaded.includes(name)) +
    2 * Number(name.includes(server)) +
    Number(/cred|pass|auth|login|db|token/.test(name)) -
    Number(/tls|cert/.test(name));
  const client = involved
    .filter(({ role }) => role === (isKnownOnlyByCalls(fault) ? 'caller' : 'cause'))
    .find((each) => secretsOf(podsOf(each)).length > 0);
  return (
    client && {
      reason: isLogin ? 'LoginRefused' : 'Restarted',
      workload: client.workload,
      names: secretsOf(podsOf(client))
        .toSorted((a, b) => rankOf(b) - rankOf(a))
        .slice(0, MAX_SECRETS),
    }
  );
};
