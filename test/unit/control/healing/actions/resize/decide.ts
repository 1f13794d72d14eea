// SPDX-License-Identifier: Apache-2.0
// Decides a resize near the limit as the executor does, with the action's own reads from a cluster.
import type { HealingAction } from '../../../../../../src/api/healing-action.ts';
import { known } from '../../../../../../src/base/domain/actions/fact.ts';
import type { ClusterPort } from '../../../../../../src/base/domain/cluster/cluster.ts';
import { resize } from '../../../../../../src/control/healing/actions/resize/action.ts';
import { changeIn } from '../../../../../../src/control/healing/actions/resize/size.ts';
import type { ExecutionPorts } from '../../../../../../src/control/healing/execute/executor-ports.ts';
import { withOwnReads } from '../../../../../../src/control/healing/execute/gather/action-facts.ts';
import { previewAction } from '../../../../../../src/control/healing/execute/gather/preview.ts';
import { observedPod } from '../../../../../../src/kubernetes/objects/pod-facts.ts';
import { actFacts, NOW } from '../../../safety/valid-input.ts';
import { SPEC } from '../../execute/protocol/records.ts';

export const NEAR_LIMIT = { byPercent: 100 } as const;

export const nodeMetrics = (bytes: number, ageMs = 0) => ({
  timestamp: new Date(NOW - ageMs).toISOString(),
  usage: { memory: String(bytes) },
});

interface Options {
  /** That of the pod's HealingAction, for the check just before the write. */
  readonly spec?: HealingAction['spec'];
  readonly params?: object;
  readonly replicas?: readonly unknown[];
  readonly needsApproval?: boolean;
}

export const decide = async (
  cluster: ClusterPort,
  rawTarget: unknown,
  { spec, params = NEAR_LIMIT, replicas = [rawTarget], needsApproval = false }: Options = {},
) => {
  const target = observedPod(rawTarget)!.facts;
  const { namespace, name, uid } = target;
  const workload = { ...actFacts.workload, ref: { ...actFacts.workload.ref, namespace } };
  const record = { name, untilMs: NOW, spec };
  const peers = replicas.map((each) => observedPod(each)!.facts);
  const common = { ...actFacts, target, rawTarget, peers, workload, params, record, needsApproval };
  const ports = { cluster, clock: { wallMs: () => NOW } } as ExecutionPorts;
  const input = await withOwnReads(ports, resize, known(common, NOW, 'the test'));
  const { objection } = previewAction(resize, input);
  if (input.kind === 'unknown' || objection.kind === 'unknown')
    throw new Error(JSON.stringify(input));
  const intents = resize.intents(input.value as never);
  return {
    refusal: objection.value,
    to: objection.value ? null : changeIn(intents[0]).to,
    record: {
      metadata: { namespace, name, labels: { 'homeostat.dev/action': 'resize' } },
      spec: {
        ...SPEC,
        action: { resize: params },
        target: { ...SPEC.target, namespace, name, uid },
        intents: [...intents],
      } as HealingAction['spec'],
    },
  };
};
