// SPDX-License-Identifier: Apache-2.0
// Sends memory figures as OTLP/HTTP JSON: for tests that say what a container holds, true or not.

/** One figure about one container at one time. */
export interface MemoryFigure {
  readonly namespace: string;
  readonly podName: string;
  readonly podUid: string;
  readonly container: string;
  readonly bytes: number;
  /** Unix time in milliseconds. */
  readonly timeMs: number;
}

const attribute = (key: string, value: string) => ({ key, value: { stringValue: value } });

const resourceOf = ({ namespace, podName, podUid, container }: MemoryFigure) => ({
  attributes: [
    attribute('k8s.namespace.name', namespace),
    attribute('k8s.pod.name', podName),
    attribute('k8s.pod.uid', podUid),
    attribute('k8s.container.name', container),
  ],
});

const pointOf = ({ bytes, timeMs }: MemoryFigure) => ({
  asInt: String(Math.round(bytes)),
  timeUnixNano: `${Math.round(timeMs)}000000`,
});

/** Builds the request, with one resource for each container: a history has hundreds of points. */
const memoryRequest = (figures: readonly MemoryFigure[]): unknown => {
  const byContainer = Map.groupBy(figures, (each) =>
    [each.namespace, each.podName, each.podUid, each.container].join('/'),
  );
  return {
    resourceMetrics: [...byContainer.values()].map((series) => ({
      resource: resourceOf(series[0] as MemoryFigure),
      scopeMetrics: [
        {
          // As a kubelet reports a container without page cache.
          metrics: ['container.memory.working_set', 'container.memory.rss'].map((name) => ({
            name,
            unit: 'By',
            gauge: { dataPoints: series.map(pointOf) },
          })),
        },
      ],
    })),
  };
};

/** Sends figures to a receiver on this machine; resolves with the status, or with 0 when nobody answers. */
export const sendMemory = async (
  httpPort: number,
  figures: readonly MemoryFigure[],
): Promise<number> => {
  try {
    const reply = await fetch(`http://127.0.0.1:${httpPort}/v1/metrics`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(memoryRequest(figures)),
      signal: AbortSignal.timeout(10_000),
    });
    await reply.arrayBuffer();
    return reply.status;
  } catch {
    return 0;
  }
};
