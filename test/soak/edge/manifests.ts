// SPDX-License-Identifier: Apache-2.0
/** The objects that a workload behind a shared ingress has besides the usual ones. */
import { type Api, type Json, noteWrite } from '../cluster/objects.ts';
import { PROXY, type Service } from '../episode.ts';
import { deployerOf, install, metadataOf, templateOf } from '../world/manifests.ts';

export const INGRESSES = { group: 'networking.k8s.io', resource: 'ingresses' } as const;
export const SERVICES = { group: '', resource: 'services' } as const;
export const PORT = 8080;
/** In the model, its value is the status with which the proxy responds. */
export const MIDDLEWARES = 'traefik.ingress.kubernetes.io/router.middlewares';
export const SCHEME = 'traefik.ingress.kubernetes.io/service.serversscheme';

export const hostOf = ({ name }: Service): string => `${name}.example.com`;

export const ingressOf = (service: Service): Json => {
  const backend = { service: { name: service.name, port: { number: PORT } } };
  const paths = [{ path: '/', pathType: 'Prefix', backend }];
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: metadataOf(service),
    spec: { ingressClassName: PROXY, rules: [{ host: hostOf(service), http: { paths } }] },
  };
};

/** The load is too low for it to scale up. */
const autoscalerOf = (service: Service) => {
  const { name, replicas } = service;
  const resource = { name: 'cpu', target: { type: 'Utilization', averageUtilization: 80 } };
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: metadataOf(service),
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
      minReplicas: replicas,
      maxReplicas: replicas + 4,
      metrics: [{ type: 'Resource', resource }],
    },
    status: { currentReplicas: replicas, desiredReplicas: replicas },
  };
};

/** Creates all objects of a workload, which has no replicas yet. */
export const installRelease = ({ server, clock }: Api, service: Service): void => {
  install(server, service, templateOf(service, 0), clock.wallMs());
  if (service.worksFor) server.remove(SERVICES, metadataOf(service));
  if (service.rps > 0) {
    const ingress = ingressOf(service);
    noteWrite(
      ingress,
      { manager: deployerOf(service), fieldsV1: { 'f:spec': {} } },
      clock.wallMs(),
    );
    server.put(INGRESSES, ingress);
  }
  if (service.setup?.hasAutoscaler)
    server.put(
      { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
      autoscalerOf(service),
    );
  if (service.name !== PROXY) return;
  server.update(SERVICES, metadataOf(service), ({ spec }) => {
    Object.assign(spec, { type: 'LoadBalancer', externalTrafficPolicy: 'Local' });
  });
  const { namespace: _, ...metadata } = metadataOf(service);
  server.put(
    { ...INGRESSES, resource: 'ingressclasses' },
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata,
      spec: { controller: 'traefik.io/ingress-controller' },
    },
  );
};
