// SPDX-License-Identifier: Apache-2.0
/** The commands that fix a problem, where the objects show what to write, and what the operator would do. Pure. */

import { isOnlyUnready } from '../../base/domain/actions/healing.ts';
import { isNeverHealed, isSystemNamespace } from '../../base/domain/cluster/marks.ts';
import { hasOrdinals, isOnlyWatched } from '../../base/domain/cluster/workload-kinds.ts';
import type { OutageReason } from '../../base/domain/evidence/outage.ts';
import { helmRollback } from '../../control/healing/actions/undo/rollback/by-hand.ts';
import { lastManagerOf } from '../../control/healing/actions/undo/rollback/other-half.ts';
import type { Finding } from '../../control/healing/detect/availability/finding.ts';
import { kubectl as commandLine } from '../../control/healing/detect/platform/finding.ts';
import { ownerStep } from '../../control/healing/diagnose/changes/owner-command.ts';
import type { RollbackPlan } from '../../control/healing/diagnose/release/revisions.ts';
import {
  hasStoppedServing,
  podBeforeCorrection,
} from '../../control/healing/diagnose/restart/pods.ts';
import { startingWithData } from '../../control/safety/pod-data.ts';
import { isSelectedNode } from '../../control/safety/spread.ts';
import {
  applyingRelease,
  HELM_CONFLICT,
  takesFields,
} from '../../kubernetes/objects/helm-fields.ts';
import { originOf } from '../../kubernetes/objects/origin.ts';
import { isControlPlane } from '../../kubernetes/objects/placement.ts';
import type { Inventory } from './inventory.ts';
import type { LastChange } from './last-change.ts';
import type { ScanProblem } from './report.ts';
import type { Subject } from './subjects.ts';

interface Case extends Subject {
  readonly finding: Finding;
  readonly last: LastChange | undefined;
  readonly memoryFix?: ScanProblem['fix'] | undefined;
}

type Words = readonly string[];

export const kubectl = (words: Words, namespace: string): string =>
  commandLine(words, /^(?:uncordon |\w+ node\/)/.test(words.join(' ')) ? '' : namespace);

const targetOf = ({ workload: { ref } }: Case): string => `${ref.kind.toLowerCase()}/${ref.name}`;

/** `kubectl set` and `kubectl rollout` are for the built-in workloads. */
const isBuiltInWorkload = ({ workload }: Case): boolean =>
  workload.ref.apiVersion === 'apps/v1' && !isOnlyWatched(workload.ref);

const ofOnlyPort = (
  { finding, workload }: Case,
  { state }: Inventory,
  field: string,
  value: unknown,
): Words | undefined => {
  const service = state
    .services()
    .find(
      ({ namespace, name }) => namespace === workload.ref.namespace && name === finding.service,
    );
  if (service?.targetPorts?.length !== 1 || service.ips.length === 0) return undefined;
  const patch = [{ op: 'add', path: `/spec/ports/0/${field}`, value }];
  return ['patch', `service/${service.name}`, '--type=json', '-p', JSON.stringify(patch)];
};

const FIXES: Partial<Record<OutageReason, (of: Case, inventory: Inventory) => Words | undefined>> =
  {
    ServiceSelector: ({ finding, workload }) => {
      const selector = Object.entries(workload.podLabels)
        .map((pair) => pair.join('='))
        .join();
      return selector ? ['set', 'selector', `service/${finding.service}`, selector] : undefined;
    },
    ServicePort: (of, inventory) => {
      const declared = of.pods.flatMap(({ ports }) => ports?.declared ?? []);
      const numbers = [...new Set(declared.filter((port) => typeof port === 'number'))];
      return numbers.length === 1 ? ofOnlyPort(of, inventory, 'targetPort', numbers[0]) : undefined;
    },
    ServiceProtocol: (of, inventory) => ofOnlyPort(of, inventory, 'protocol', 'TCP'),
    ServiceAccountMissing: ({ finding }) => {
      const [, name] = /serviceaccount "(\w[^"]*)"/.exec(finding.message) ?? [];
      return name ? ['create', 'serviceaccount', name] : undefined;
    },
    NodesCordoned: ({ finding: { pods: [pod] = [] } }, { nodes }) => {
      const node = nodes.find(
        (each) =>
          pod &&
          !isControlPlane(each) &&
          isSelectedNode(each, pod) &&
          each.taints.map(({ key }) => key).join() === 'node.kubernetes.io/unschedulable',
      );
      return node && ['uncordon', node.name];
    },
  };

const undo = (of: Case, { to, isAbort }: RollbackPlan): readonly Words[] => {
  const { ref, update } = of.workload;
  const revision = `--to-revision=${to.number}`;
  // It needs no plugin.
  if (isAbort)
    return [
      [
        'patch',
        targetOf(of),
        '--subresource=status',
        '--type=merge',
        '-p',
        '{"status":{"abort":true,"promoteFull":null}}',
      ],
    ];
  if (!isBuiltInWorkload(of)) return [['argo', 'rollouts', 'undo', ref.name, revision]];
  // A StatefulSet does not replace a pod that is not Ready.
  const stuck =
    hasOrdinals(ref.kind) || update.mode === 'OnDelete'
      ? (of.finding.pods ?? []).filter(({ ready }) => !ready)
      : [];
  return [
    ['rollout', 'undo', targetOf(of), revision],
    ...stuck.slice(0, 3).map(({ name }) => ['delete', `pod/${name}`]),
  ];
};

/** The command of any other finding only reads. */
const isRerun = ({ command }: Finding): boolean => command.startsWith('create ');

export const inspectCommand = (of: Case): string =>
  kubectl(
    isRerun(of.finding) ? ['describe', targetOf(of)] : of.finding.command.split(' '),
    of.workload.ref.namespace,
  );

const fixOfRelease = (of: Case, plan: RollbackPlan): ScanProblem['fix'] => {
  const { finding, last, workload } = of;
  if (last?.obstacle) return { text: `${finding.fix}; ${last.obstacle}`, commands: [] };
  const helm = applyingRelease(plan.holder, 'template') && helmRollback(plan);
  if (helm && last?.otherHalf === undefined) {
    const deletions = undo(of, plan)
      .slice(1)
      .map((words) => kubectl(words, workload.ref.namespace));
    return { text: `${finding.fix}; or ${helm.purpose}`, commands: [helm.command, ...deletions] };
  }
  if (last?.otherHalf === undefined)
    return {
      text: `${finding.fix}; or go back to revision ${plan.to.number}`,
      commands: undo(of, plan).map((words) => kubectl(words, workload.ref.namespace)),
    };
  const step = ownerStep(plan.holder, lastManagerOf(plan));
  return {
    text: `${finding.fix}; or, because the release also changed ${last.otherHalf}, ${step?.purpose ?? 'deploy the whole previous version'}`,
    commands: step ? [step.command] : [],
  };
};

const awaitedPod = ({ workload, pods, finding }: Case) =>
  finding.reason === 'NodeLost' || finding.pods === undefined
    ? undefined
    : podBeforeCorrection(
        workload,
        pods.map(({ facts }) => facts).filter(({ templateHash }) => templateHash !== ''),
      );

const plainFix = (of: Case, inventory: Inventory): ScanProblem['fix'] => {
  const { finding, last, workload } = of;
  const command = (words: Words) => kubectl(words, workload.ref.namespace);
  const awaited = awaitedPod(of);
  if (awaited && startingWithData([awaited], inventory.nowMs) === null)
    return {
      text: `the StatefulSet has a newer template, and waits for pod ${awaited.name}: if that template is the fix, delete the pod, which loses the data that is not on a volume claim`,
      commands: [command(['delete', `pod/${awaited.name}`])],
    };
  if (last?.plan) return fixOfRelease(of, last.plan);
  if (of.memoryFix) return of.memoryFix;
  const words = isRerun(finding)
    ? finding.command.split(' ')
    : FIXES[finding.reason]?.(of, inventory);

  // A controller waits up to 17 minutes before it tries a refused pod again. A restart would stop those that run.
  const retry =
    finding.reason === 'ServiceAccountMissing' &&
    isBuiltInWorkload(of) &&
    !of.pods.some(({ facts }) => facts.ready)
      ? [['rollout', 'restart', targetOf(of)]]
      : [];
  return { text: finding.fix, commands: words ? [words, ...retry].map(command) : [] };
};

export const fixOf = (of: Case, inventory: Inventory): ScanProblem['fix'] => {
  const fix = plainFix(of, inventory);
  // A dump usually lacks `managedFields`, which would show the version of Helm.
  const release = originOf({ metadata: of.workload }, 'helm');
  return release && fix.commands.some(takesFields)
    ? {
        ...fix,
        text: `${fix.text}; better make the change in Helm release ${release.name}: ${HELM_CONFLICT}`,
      }
    : fix;
};

const restartOffer = (of: Case): string | undefined => {
  const [awaited, { reason, pods = [] }] = [awaitedPod(of), of.finding];
  if (awaited) return `offer to remove pod ${awaited.name}`;
  const [[pod], peers] = [pods, of.pods.map(({ facts }) => facts)];
  if (reason !== 'NotReady' || pod === undefined) return undefined;
  if (isOnlyUnready(pod, peers)) return `offer to restart pod ${pod.name}`;
  return pods.every(hasStoppedServing)
    ? 'offer to try one new pod, and replace the others if that helps'
    : undefined;
};

/** With the recommended policy. Its guards need live facts and a history, so they are not evaluated. */
export const ifInstalled = (of: Case): ScanProblem['ifInstalled'] => {
  const [{ ref }, { finding }] = [of.workload, of];
  // The last change of a StatefulSet that waits has not reached any pod.
  const last = awaitedPod(of) ? undefined : of.last;
  const report = { action: 'report', text: 'open an Incident and notify you' } as const;
  if (ref.kind === 'Pod') return { action: 'none', text: 'not watch a pod without a controller' };
  if (ref.namespace !== 'kube-system' && isSystemNamespace(ref.namespace, ''))
    return { action: 'none', text: `leave ${ref.namespace} alone` };
  if (isNeverHealed(ref.namespace, { operatorNamespace: '' }))
    return { action: 'none', text: `report it, but never act in ${ref.namespace}` };
  if (isOnlyWatched(ref) || last?.obstacle) return report;
  if (last?.otherHalf)
    return { ...report, text: `${report.text}, and offer to undo the deploy if it can` };
  if (last?.plan && finding.pods)
    return { action: 'rollback', text: 'roll this release back, or ask you first if in doubt' };
  if (last?.isSuspect && ['Service', 'ConfigMap'].includes(last.change.kind))
    return {
      action: 'revert',
      text: `offer to restore ${last.change.kind} ${last.change.object.name}`,
    };
  const restart = restartOffer(of);
  if (restart !== undefined) return { action: 'restart', text: restart };
  const isLimited = finding.pods?.[0]?.containers.some(
    ({ name, memoryLimitBytes }) => name === finding.container && memoryLimitBytes,
  );
  return finding.reason === 'OOMKilled' && isLimited
    ? {
        action: 'raiseLimit',
        text: 'offer to try more memory; if it is a leak, replace each pod before it is killed',
      }
    : report;
};
