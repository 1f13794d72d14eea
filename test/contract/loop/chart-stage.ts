// SPDX-License-Identifier: Apache-2.0
/** A Helm release of several workloads beside `web`. A container reads its ConfigMaps at each start, and exits on a bad value. */
import { hashOf } from '../../soak/cluster/deployments.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { collectionOf, helmApply } from '../../soak/world/chart.ts';
import { BAD, GOOD, MAPS, RevertStage, WEB } from './revert-stage.ts';

const metadataOf = (name: string) => ({ ...WEB, name, labels: { app: name } });

export const configMap = (name: string, data: object): Json => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: metadataOf(name),
  data,
});

export const service = (name: string, port: number): Json => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: metadataOf(name),
  spec: { selector: { app: name }, ports: [{ port }] },
});

export const deployment = (name: string, tag: string, maps: readonly Json[]): Json => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: metadataOf(name),
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: name } },
    progressDeadlineSeconds: 600,
    strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
    template: {
      metadata: { labels: { app: name }, annotations: { 'checksum/config': hashOf(maps) } },
      spec: {
        volumes: [],
        containers: [
          {
            name: 'app',
            image: `${name}:${tag}`,
            envFrom: maps.map(({ metadata }) => ({ configMapRef: { name: metadata.name } })),
            readinessProbe: { periodSeconds: 1 },
          },
        ],
      },
    },
  },
});

/** A shared ConfigMap, a Service, and for each workload a ConfigMap and a Deployment. Each version changes all, and the second is bad. */
export const chartOf = (workloads: number, version: number): readonly Json[] => {
  const shared = configMap('shared', { URL: version === 2 ? BAD : GOOD });
  const own = Array.from({ length: workloads }, (_, at) =>
    configMap(`app-${at}`, { V: `${version}` }),
  );
  const apps = own.map((each) => deployment(each.metadata.name, `${version}`, [shared, each]));
  return [shared, ...own, service('app-0', 80 + version), ...apps];
};

export const upgrade = (stage: RevertStage, chart: readonly Json[]): RevertStage => {
  for (const each of chart) helmApply(stage.cluster, each);
  return stage;
};

export const installed = async (chart: readonly Json[], options?: Json): Promise<RevertStage> => {
  const stage = await RevertStage.healthy(options);
  stage.cluster.configured = ({ containers: [{ envFrom, image }] }) => {
    const maps = envFrom.map((each: Json) =>
      stage.server.find(MAPS, { ...WEB, ...each.configMapRef }),
    );
    if (maps.includes(undefined)) return null;
    const isBad = JSON.stringify([image, maps.map(({ data }: Json) => data)]).includes(BAD);
    return { startS: 3, ...(isBad && { crashAfterS: 1 }) };
  };
  return upgrade(stage, chart).run(60);
};

export const contentOf = ({ data, spec }: Json): Json => data ?? spec.template?.spec ?? spec;

/** What the objects of a chart hold now, to compare with `contentOf`. */
export const liveContent = ({ server }: RevertStage, chart: readonly Json[]): readonly Json[] =>
  chart.map(({ kind, metadata }) => contentOf(server.find(collectionOf(kind), metadata)));
