// SPDX-License-Identifier: Apache-2.0
/** One lane for each workload: its state, its Jobs and pods, and then how its containers are set up. */

import { JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import { maskedLines, quoteOf } from '../../../../base/domain/telemetry/log-text.ts';
import { logQuote, withoutQuotes } from '../../../../base/domain/telemetry/quotation.ts';
import { counted, wholeMib } from '../../../../base/domain/text/format.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import type { KubeObject } from '../../../../kubernetes/client/resource.ts';
import { filteredMessage } from '../../../../kubernetes/objects/foreign-text.ts';
import { maskedTemplate } from '../../../../kubernetes/objects/masked-template.ts';
import { messageOf } from '../../../../kubernetes/objects/message.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { podCondition, podObstacle } from '../../../../kubernetes/objects/pod-trouble.ts';
import {
  at,
  countAt,
  listAt,
  textAt,
  textsAt,
  timeAt,
} from '../../../../kubernetes/objects/raw-json.ts';
import { type CaseFacts, keyOf, type Member, ofKind } from '../facts.ts';
import { createdMsOf, hasSucceeded, nearest, statusesOf, templateOf } from '../members.ts';
import type { Lane } from '../shares.ts';
import { clockText, compact, listed, settingText, shortened } from '../wording.ts';

const MAX = { pods: 6, jobs: 3, message: 300, setting: 160 } as const;
/** Labels that controllers give every pod. Any other that the template lacks may be a role, such as that of a leader. */
const GIVEN_LABEL = /hash$|pod-name$|pod-index$|controller-uid$|job-name$|generation$/;

interface Scene {
  readonly facts: CaseFacts;
  readonly member: Member;
}

const clockAt = ({ facts }: Scene, value: unknown, ...path: readonly string[]): string =>
  clockText(timeAt(value, ...path), facts.nowMs);

const reasonText = (source: { reason: string; message: string }, { member }: Scene): string => {
  const message = shortened(filteredMessage(source), MAX.message);
  return listed([source.reason, member.isWithheld ? withoutQuotes(message) : message], ': ');
};

const replicasText = (raw: KubeObject): string => {
  const count = (...fields: readonly string[]) =>
    Math.max(...fields.map((field) => countAt(raw, 0, 'status', field)));
  const desired = countAt(raw, count('desiredNumberScheduled'), 'spec', 'replicas');
  const strategy =
    textAt(raw, 'spec', 'strategy', 'type') || textAt(raw, 'spec', 'updateStrategy', 'type');
  return listed([
    `${count('readyReplicas', 'numberReady')} of ${desired} desired pods Ready`,
    `${count('updatedReplicas', 'updatedNumberScheduled')} on the newest template`,
    strategy && `strategy ${strategy}`,
    at(raw, 'spec', 'paused') === true && 'paused',
  ]);
};

const stateText = (raw: KubeObject, scene: Scene): string => {
  const pick = (part: string, ...fields: readonly string[]) =>
    compact(Object.fromEntries(fields.map((field) => [field, at(raw, part, field)])));
  const batch = listed([
    pick('spec', 'schedule', 'suspend'),
    pick('status', 'startTime', 'completionTime', 'succeeded', 'failed', 'lastSuccessfulTime'),
  ]);
  const conditions = listAt(raw, 'status', 'conditions')
    .filter((each) => /Fail/.test(textAt(each, 'type')) === (at(each, 'status') === 'True'))
    .map((each) => {
      const reason = reasonText(
        { reason: textAt(each, 'reason'), message: messageOf(each) },
        scene,
      );
      return `${textAt(each, 'type')}=${textAt(each, 'status')} since ${clockAt(scene, each, 'lastTransitionTime')} (${reason})`;
    });
  const hook = textAt(raw, 'metadata', 'annotations', 'helm.sh/hook');
  return listed([
    raw.apiVersion === 'batch/v1' ? batch : replicasText(raw),
    hook && `Helm hook ${compact(hook)}`,
    ...conditions,
  ]);
};

const endText = (end: unknown, scene: Scene): string => {
  const lines = scene.member.isWithheld ? [] : maskedLines(textAt(end, 'message')).slice(-2);
  const words = lines.length > 0 && logQuote(lines.map(quoteOf).join(' | '));
  const run = `${clockAt(scene, end, 'startedAt')}-${clockAt(scene, end, 'finishedAt')}`;
  return listed(
    [`ran ${run}, ${textAt(end, 'reason')}, exit code ${at(end, 'exitCode')}`, words],
    ' ',
  );
};

const containerText = (status: unknown, usage: unknown, scene: Scene): string => {
  const [end, lastEnd] = ['state', 'lastState'].map((state) => at(status, state, 'terminated'));
  const restarts = countAt(status, 0, 'restartCount');
  const [bytes, cores] = ['memory', 'cpu'].map((each) => parseQuantity(textAt(usage, each)));
  const state = listed([
    at(status, 'state', 'running') &&
      `running since ${clockAt(scene, status, 'state', 'running', 'startedAt')}`,
    at(status, 'state', 'waiting') && `waiting in ${textAt(status, 'state', 'waiting', 'reason')}`,
    end && endText(end, scene),
    restarts > 0 && counted(restarts, 'restart'),
    lastEnd && `before that ${endText(lastEnd, scene)}`,
    bytes && `uses ${wholeMib(bytes)} and ${Math.round(1_000 * (cores ?? 0))}m CPU`,
  ]);
  return `${textAt(status, 'name')}: ${state}`;
};

const podText = (pod: KubeObject, scene: Scene): string => {
  const ready = podCondition(pod, 'Ready');
  const labels = textsAt(pod, 'metadata', 'labels');
  const usual = textsAt(templateOf(scene.member), 'metadata', 'labels');
  const own = Object.entries(labels).filter(([key]) => !GIVEN_LABEL.test(key) && !(key in usual));
  const obstacle = podObstacle(pod);
  const metrics = ofKind(scene.facts, 'PodMetrics').find(
    ({ metadata }) => metadata.name === pod.metadata.name,
  );
  const usageOf = (status: unknown) =>
    at(
      listAt(metrics, 'containers').find((each) => at(each, 'name') === at(status, 'name')),
      'usage',
    );
  const isDoneInit = (status: unknown): boolean =>
    hasSucceeded(status) && listAt(pod, 'status', 'initContainerStatuses').includes(status);
  const head = listed([
    textAt(pod, 'status', 'phase'),
    ready &&
      `${at(ready, 'status') === 'True' ? 'Ready' : 'NOT Ready'} since ${clockAt(scene, ready, 'lastTransitionTime')}`,
    pod.metadata.deletionTimestamp && 'being deleted',
    `created ${clockText(createdMsOf(pod), scene.facts.nowMs)}`,
    listed([textAt(pod, 'status', 'podIP'), textAt(pod, 'spec', 'nodeName')], ' on '),
    labels['controller-revision-hash'] && `revision ${labels['controller-revision-hash']}`,
    own.length > 0 && `own labels ${compact(Object.fromEntries(own))}`,
    obstacle && obstacle.reason !== 'CrashLoopBackOff' && reasonText(obstacle, scene),
  ]);
  const containers = statusesOf(pod)
    .filter((status) => !isDoneInit(status))
    .map((status) => containerText(status, usageOf(status), scene));
  return [head, ...containers].join('; ');
};

/** @param masked the same container, from the masked template */
const setupText = (container: unknown, masked: unknown, { member }: Scene): string => {
  const probes = ['startup', 'readiness', 'liveness'].flatMap((name) => {
    const probe = at(masked, `${name}Probe`);
    if (probe === undefined) return [];
    const command = at(container, `${name}Probe`, 'exec', 'command');
    const check = command
      ? shortened(settingText('probe', command, member.isWithheld), MAX.setting)
      : compact(at(probe, 'httpGet') ?? at(probe, 'tcpSocket') ?? at(probe, 'grpc'));
    const count = (field: string): number => countAt(probe, 0, field);
    return `${name} probe ${check} after ${count('initialDelaySeconds')}s, every ${count('periodSeconds')}s, timeout ${count('timeoutSeconds')}s, ${count('failureThreshold')} tries`;
  });
  const ports = listAt(masked, 'ports').map((each) =>
    listed([at(each, 'name'), at(each, 'containerPort')], '='),
  );
  return listed(
    [
      `Container ${textAt(masked, 'name')}: image ${textAt(masked, 'image')}`,
      compact(at(masked, 'resources')) || 'no limits',
      ports.length > 0 && `ports ${ports.join(' ')}`,
      ...probes,
    ],
    '; ',
  );
};

const settingsText = (container: unknown, { member }: Scene): string => {
  const value = (path: string, raw: unknown): string =>
    shortened(settingText(path, raw, member.isWithheld), MAX.setting);
  const command = [...listAt(container, 'command'), ...listAt(container, 'args')];
  const variables = listAt(container, 'env').flatMap((each) => {
    const name = textAt(each, 'name');
    const from = at(each, 'valueFrom', 'secretKeyRef') ?? at(each, 'valueFrom', 'configMapKeyRef');
    if (from) return `${name} from ${textAt(from, 'name')}/${textAt(from, 'key')}`;
    return at(each, 'value') ? `${name}=${value(`env[${name}].value`, at(each, 'value'))}` : [];
  });
  const sources = listAt(container, 'envFrom').map((each) => `variables from ${compact(each)}`);
  const settings = listed(
    [command.length > 0 && `runs ${value('args', command)}`, ...sources, ...variables],
    ' ',
  );
  return settings && `Container ${textAt(container, 'name')} ${settings}`;
};

const volumesText = (spec: unknown): string => {
  const mounts = listAt(spec, 'containers').flatMap((each) => listAt(each, 'volumeMounts'));
  const volumes = listAt(spec, 'volumes').flatMap((volume) => {
    const mount = mounts.find((each) => at(each, 'name') === at(volume, 'name'));
    const { name: _, projected, ...source } = Object(volume);
    const place = listed([at(mount, 'mountPath'), at(mount, 'readOnly') && 'read-only'], ' ');
    return mount === undefined || projected ? [] : `${place} ${compact(source)}`;
  });
  return volumes.length > 0 ? `Mounts ${volumes.join('; ').replace(/,?defaultMode:420/g, '')}` : '';
};

const laneOf = (scene: Scene): Lane => {
  const { facts, member } = scene;
  const { key, raw, pods, weight } = member;
  const jobs = ofKind(facts, JOBS.kind)
    .filter((job) => raw !== undefined && controllerOf(job)?.uid === raw.metadata.uid)
    .sort((a, b) => createdMsOf(b) - createdMsOf(a));
  const template = templateOf(member);
  const unfinished = listAt(pods[0], 'status', 'initContainerStatuses')
    .filter((status) => !hasSucceeded(status))
    .map((status) => at(status, 'name'));
  const [containers = [], masked = []] = [template, maskedTemplate(template)].map((each) => [
    ...listAt(each, 'spec', 'initContainers').filter((init) =>
      unfinished.includes(at(init, 'name')),
    ),
    ...listAt(each, 'spec', 'containers'),
  ]);
  const morePods = pods.length > MAX.pods && `${MAX.pods} of its ${pods.length} pods follow`;
  const own = [
    ...containers.map((each, index) => setupText(each, masked[index], scene)),
    ...containers.map((each) => settingsText(each, scene)),
    // Only a pod has the volumes of a StatefulSet's claims.
    volumesText(at(maskedTemplate(pods[0] ?? template), 'spec')),
  ];
  const lines = [
    {
      object: key,
      text: listed([raw ? stateText(raw, scene) : counted(pods.length, 'pod'), morePods]),
    },
    ...jobs.slice(0, MAX.jobs).map((job) => ({ object: keyOf(job), text: stateText(job, scene) })),
    ...pods.slice(0, MAX.pods).map((pod) => ({ object: keyOf(pod), text: podText(pod, scene) })),
    ...own.filter(Boolean).map((text) => ({ object: key, text })),
  ];
  return { kind: 'Workload', weight, lines };
};

export const workloadLanes = (facts: CaseFacts): readonly Lane[] =>
  nearest(facts.members).map((member) => laneOf({ facts, member }));
