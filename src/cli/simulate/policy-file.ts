// SPDX-License-Identifier: Apache-2.0
/** What a file of manifests says about scaling: a policy, and the autoscaler that may stand beside it. */
import { type Autoscale, autoscale, scalingStepOf } from '../../api/autoscale.ts';
import { clusterPolicySpecSchema } from '../../api/cluster-healing-policy.ts';
import { parseHealingPolicy, parseObject, problemText } from '../../api/parse.ts';
import type { ReplicaOwner } from '../../base/domain/actions/scaling.ts';
import { healingPolicySpecSchema, registered } from '../../control/registered.ts';
import { at, countAt, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { SCALERS, scalerAsOwner } from '../../kubernetes/objects/replica-owner.ts';
import { EXIT, Failure } from '../exit.ts';
import { type Place, readManifests, type Written } from '../verify/documents.ts';

export interface PolicyFile {
  readonly params: Autoscale;
  /** Those of the autoscaler; `null`: the file has none. */
  readonly bounds: ReplicaOwner['bounds'];
  /** Its target in per cent of the CPU request. */
  readonly utilization: number | undefined;
}

const faultAt = ({ file, line }: Place, message: string): Failure =>
  new Failure(EXIT.usage, `${file}:${line}: ${message}`);

const paramsOf = ({ raw, placeOf, pasted }: Written): Autoscale | undefined => {
  if (listAt(raw, 'spec', 'actions').every((step) => at(step, autoscale.id) === undefined)) return;
  const kind = textAt(raw, 'kind');
  const parsed =
    kind === 'ClusterHealingPolicy'
      ? parseObject(raw, kind, clusterPolicySpecSchema(registered))
      : parseHealingPolicy(raw, healingPolicySpecSchema);
  if (parsed.kind === 'ok') return scalingStepOf(parsed.value.spec.actions)?.params;
  if (pasted !== undefined) throw faultAt(pasted, pasted.message);
  const [problem] = parsed.problems;
  throw faultAt(placeOf(problem.path), problemText(problem));
};

const utilizationOf = (raw: unknown): number | undefined =>
  [
    countAt(raw, 0, 'spec', 'targetCPUUtilizationPercentage'),
    ...listAt(raw, 'spec', 'metrics')
      .filter((each) => textAt(each, 'resource', 'name') === 'cpu')
      .map((each) => countAt(each, 0, 'resource', 'target', 'averageUtilization')),
    ...listAt(raw, 'spec', 'triggers')
      .filter(
        (each) => textAt(each, 'type') === 'cpu' && textAt(each, 'metricType') === 'Utilization',
      )
      .map((each) => Number(textAt(each, 'metadata', 'value'))),
  ].find((percent) => percent > 0);

/** Reads it. @throws Failure unless it has exactly one sound policy that scales, and at most one autoscaler */
export const readPolicyFile = async (path: string): Promise<PolicyFile> => {
  const {
    objects,
    faults: [fault],
  } = await readManifests([path]);
  if (fault !== undefined) throw faultAt(fault, fault.message);
  const [params, ...morePolicies] = objects.flatMap((each) => paramsOf(each) ?? []);
  if (params === undefined) {
    const [pasted] = objects.flatMap((each) => each.pasted ?? []);
    if (pasted !== undefined) throw faultAt(pasted, pasted.message);
    throw new Failure(EXIT.usage, `${path} has no policy with the \`autoscale\` action`);
  }
  const [scaler, ...moreScalers] = objects.flatMap(({ raw }) =>
    SCALERS.filter(({ place }) => place.resource === `${textAt(raw, 'kind').toLowerCase()}s`).map(
      (type) => ({ type, raw }),
    ),
  );
  if (morePolicies.length + moreScalers.length > 0) {
    throw new Failure(
      EXIT.usage,
      `${path} has several scaling policies or autoscalers: use a file with only one`,
    );
  }
  const bounds = scaler === undefined ? null : scalerAsOwner(scaler).bounds;
  return { params, bounds, utilization: utilizationOf(scaler?.raw) };
};
