// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { bundledProgram } from '../images/bundled-program.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import { POD } from '../surge/pod.ts';

const IMAGE = 'scraped:1';
const PATH = '/app/program.mjs';

/** Packs the program and returns the path of the archive. */
export const scrapedImage = async (): Promise<string> =>
  nodeAppImage({
    name: IMAGE,
    files: [{ path: PATH, content: await bundledProgram(join(import.meta.dirname, 'program.ts')) }],
    entrypoint: [PATH],
  });

/** A Deployment of the program and its Service, both of one name. */
export const scrapedObjects = (namespace: string, name: string, replicas?: number) => {
  const [metadata, labels] = [{ namespace, name }, { app: name }];
  const container = {
    name: 'web',
    image: IMAGE,
    imagePullPolicy: 'Never',
    resources: { requests: { cpu: '10m' }, limits: { cpu: '500m', memory: '192Mi' } },
    readinessProbe: { tcpSocket: { port: POD.port }, periodSeconds: 1, failureThreshold: 30 },
  };
  const pod = { containers: [container], terminationGracePeriodSeconds: 1 };
  const template = { metadata: { labels }, spec: pod };
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas, selector: { matchLabels: labels }, template },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: POD.port }] },
    },
  ];
};
