// SPDX-License-Identifier: Apache-2.0
/** Finds ingress controllers and gateways, and says whether their reports count for the workloads behind them. */
import { TRUSTED_NAMESPACES } from '../../ingestion/prometheus/settings.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { NAME_LABEL, PROXY_PROGRAMS } from '../discovery/programs.ts';
import { operatorPods } from '../operator-pages.ts';
import { newestOf, settingOf } from '../operator-pod.ts';
import type { Check, Finding } from './check.ts';

const FLAG = 'prometheus-trusted-namespaces';

/**
 * Returns the namespaces that a pod of the operator trusts. Without the flag it has the default; an empty flag means
 * none.
 */
const trustedBy = (pod: unknown): readonly string[] => {
  const isSetToEmpty = listAt(pod, 'spec', 'containers').some((each) =>
    listAt(each, 'args').includes(`--${FLAG}=`),
  );
  const setting = settingOf(pod, FLAG);
  return setting === '' && !isSetToEmpty ? TRUSTED_NAMESPACES : setting.split(',').filter(Boolean);
};

export const ingress: Check = async ({ cluster, operator }) => {
  const operatorPod = newestOf((await operatorPods(cluster, operator)).items);
  if (operatorPod === undefined) return [];
  const { items } = await cluster.list({
    type: BUILT_IN.pods,
    labelSelector: `${NAME_LABEL} in (${PROXY_PROGRAMS})`,
  });
  const programByNamespace = new Map<string, string>();
  for (const pod of items) {
    const program = textAt(pod, 'metadata', 'labels', NAME_LABEL);
    if (PROXY_PROGRAMS.includes(program))
      programByNamespace.set(textAt(pod, 'metadata', 'namespace'), program);
  }
  const trusted = trustedBy(operatorPod);
  // The note offers no ready command, because any tenant can label a pod as a proxy.
  return [...programByNamespace].map(([namespace, program]): Finding => {
    const proxy = `the proxy ${program} in namespace ${namespace}`;
    if (!trusted.includes(namespace))
      return {
        state: 'note',
        says: `${proxy} is not trusted, so its spans and metrics do not count for workloads in other namespaces. If only administrators can deploy there, set the chart value 'prometheus.trustedNamespaces={${[...trusted, namespace]}}'`,
      };
    return { state: 'fine', says: `${proxy} is trusted to report the requests of its routes` };
  });
};
