// SPDX-License-Identifier: Apache-2.0
/** Checks that metrics-server responds. It confirms memory growth, because no leak is healed on telemetry alone. */
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { Check } from './check.ts';

const INSTALL =
  'kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml';

export const metricsServer: Check = async ({ cluster }) => {
  try {
    // This reads only the discovery document: the user may lack the permission to read the metrics of pods.
    const path = '/apis/metrics.k8s.io/v1beta1';
    await cluster.request({ method: 'GET', path, retries: 0 });
    return [{ state: 'fine', says: 'metrics-server is available' }];
  } catch (error) {
    if (!(error instanceof ApiError) || error.code === 0 || error.code === 403) throw error;
    const effect = 'memory growth cannot be confirmed, so no leak is healed';
    if (error.code === 404)
      return [
        { state: 'problem', says: `metrics-server is not installed: ${effect}`, mend: [INSTALL] },
      ];
    const says = `metrics-server does not respond (${error.message}): ${effect}`;
    const commands = [
      'kubectl get apiservice v1beta1.metrics.k8s.io -o yaml',
      'kubectl logs -n kube-system -l k8s-app=metrics-server --tail=20',
    ];
    return [{ state: 'problem', says, mend: commands }];
  }
};
