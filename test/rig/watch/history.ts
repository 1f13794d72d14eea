// SPDX-License-Identifier: Apache-2.0
const [STEP_S, STEPS, FAILING_STEPS] = [15, 120, 16];

interface PodName {
  readonly namespace: string;
  readonly name: string;
}

/** Half an hour of steady memory, and of twenty requests a second for each pod. In some pods, half have failed for four minutes. */
export const historyOf = (
  pods: readonly { readonly metadata: PodName }[],
  isFailing: (pod: PodName) => boolean,
): string => {
  const endS = Math.floor(Date.now() / 1_000);
  const series = (
    metric: string,
    more: string,
    valueAt: (step: number, failed: number) => number,
  ) =>
    pods.flatMap(({ metadata: pod }) =>
      Array.from({ length: STEPS + 1 }, (_, step) => {
        const failed = isFailing(pod) ? 150 * Math.max(0, step - STEPS + FAILING_STEPS) : 0;
        const labels = `namespace="${pod.namespace}",pod="${pod.name}",container="app",instance="${pod.name}",${more}`;
        return `${metric}{${labels}} ${valueAt(step, failed)} ${endS - (STEPS - step) * STEP_S}`;
      }),
    );
  return [
    '# TYPE http_requests counter',
    ...series(
      'http_requests_total',
      'job="pods",code="200"',
      (step, failed) => 300 * step - failed,
    ),
    ...series('http_requests_total', 'job="pods",code="500"', (_, failed) => failed),
    '# TYPE container_memory_working_set_bytes gauge',
    ...series('container_memory_working_set_bytes', 'job="kubelet",id="/app"', () => 2 ** 26),
  ].join('\n');
};
