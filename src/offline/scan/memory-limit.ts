// SPDX-License-Identifier: Apache-2.0
/** The fix for OOM kills, with the checks that the operator makes before it raises a limit. */
import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import type { Finding } from '../../control/healing/detect/availability/finding.ts';
import { kubectl } from '../../control/healing/detect/platform/finding.ts';
import { limitAdvice } from '../../control/healing/diagnose/limits/advice.ts';
import { rolloutWarning } from '../../control/healing/diagnose/limits/edit.ts';
import {
  dependencies,
  reads,
  templateFields,
} from '../../control/healing/diagnose/limits/target.ts';
import type { Inventory } from './inventory.ts';
import type { ScanProblem } from './report.ts';
import type { Subject } from './subjects.ts';

export const readMemoryFix = async (
  inventory: Inventory,
  { workload, pods }: Subject,
  { reason, fix, container = '', pods: [target] = [] }: Finding,
): Promise<ScanProblem['fix'] | undefined> => {
  const { apiVersion, kind, name, namespace } = workload.ref;
  const isLimited = target?.containers.some(
    (each) => each.name === container && each.memoryLimitBytes,
  );
  if (reason !== 'OOMKilled' || !target || !isLimited || !isHealable(kind)) return undefined;
  const list = async (place: { resource: string; namespace?: string; name?: string }) =>
    inventory.unseen.has(place.resource) ? undefined : inventory.whole(place.resource, place);
  const params = { resource: 'memory' } as const;
  const [places, around] = [reads(workload), dependencies({ target, params })];
  const items: object[] = [];
  const type = { ...around.vpas, kind: 'VerticalPodAutoscaler', namespaced: true };
  const [[rawTarget] = [], [raw] = [], [node] = [], quotas, ranges, hpas, whyNoVpas] =
    await Promise.all([
      list({ resource: 'pods', namespace, name: target.name }),
      list(places.workload),
      around.node && list(around.node),
      list(places.quotas),
      list(places.ranges),
      list(places.hpas),
      inventory.source.list({ type, namespace }, (each) => items.push(each)),
    ]);
  if (rawTarget === undefined) return undefined;
  const facts = {
    workload,
    target,
    rawTarget,
    container,
    params,
    peers: pods.map((each) => each.facts),
    // Without the workload, its pod shows the template.
    read: { workload: raw ?? { spec: { template: rawTarget } }, quotas, ranges, hpas },
    dependencies: { node, vpas: whyNoVpas === null ? { items } : undefined },
  };
  const { command, message, warning, proposed } = limitAdvice(
    facts,
    'it runs out of memory',
    inventory.nowMs,
  );
  if (command === undefined) return { text: message, commands: [] };
  const flags = templateFields(facts).map((field) => `--${field.split('.')[1]}=memory=${proposed}`);
  const words = ['set', 'resources', `${kind.toLowerCase()}/${name}`, '-c', container, ...flags];
  return {
    text: [fix, rolloutWarning(raw, facts.peers), warning].filter(Boolean).join('; '),
    commands: [apiVersion === 'apps/v1' ? kubectl(words, namespace) : command],
  };
};
