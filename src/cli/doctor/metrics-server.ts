// SPDX-License-Identifier: Apache-2.0
/** The second source of memory figures: nothing is healed on the word of telemetry alone. */
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { Check } from './check.ts';

const INSTALL =
  'kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml';

/** Looks whether metrics.k8s.io answers. */
export const metricsServer: Check = async ({ cluster }) => {
  try {
    // Not the figures themselves: whoever may ask for them, and for which, differs.
    const path = '/apis/metrics.k8s.io/v1beta1';
    await cluster.request({ method: 'GET', path, retries: 0 });
    return [{ state: 'fine', says: 'metrics-server is available' }];
  } catch (error) {
    if (!(error instanceof ApiError) || error.code === 0 || error.code === 403) throw error;
    const isThere = error.code !== 404;
    return [
      {
        state: 'problem',
        says: isThere
          ? `metrics-server does not respond (${error.message}): memory growth cannot be confirmed, so no leak is healed`
          : 'metrics-server is not installed: memory growth cannot be confirmed, so no leak is healed',
        mend: isThere
          ? [
              'kubectl get apiservice v1beta1.metrics.k8s.io -o yaml',
              'kubectl logs -n kube-system -l k8s-app=metrics-server --tail=20',
            ]
          : [INSTALL],
      },
    ];
  }
};
