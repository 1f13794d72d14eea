// SPDX-License-Identifier: Apache-2.0
// The real operator of KEDA, for all namespaces. It ends with the control plane. Its metrics adapter
// and its webhooks do not run: an HPA of KEDA keeps its bounds, but gets no external metric.
import { copyFile, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Component } from '../control-plane/component.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { freePort } from '../control-plane/ports.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { answersAt, installKinds, startController } from './controller.ts';

/** Installs the kinds of KEDA and starts its operator. */
export const startKeda = async (cluster: ControlPlane): Promise<Component> => {
  const { keda } = await ensureBinaries(['keda']);
  await installKinds(cluster, ['keda']);
  // It does not start without a certificate for the port that its adapter would ask.
  const folder = join(cluster.dir, 'keda-certificates');
  const name = 'keda-operator';
  const serving = await cluster.pki.issue({
    name: 'keda-serving',
    commonName: name,
    addresses: ['127.0.0.1'],
  });
  await mkdir(folder);
  await copyFile(cluster.caFile, join(folder, 'ca.crt'));
  await copyFile(serving.certFile, join(folder, 'tls.crt'));
  await copyFile(serving.keyFile, join(folder, 'tls.key'));
  const port = await freePort();
  return startController(cluster, {
    name,
    command: [
      keda,
      '--leader-elect=false',
      '--enable-prometheus-metrics=false',
      `--cert-dir=${folder}`,
      `--health-probe-bind-address=127.0.0.1:${port}`,
      '--metrics-service-bind-address=127.0.0.1:0',
    ],
    env: { WATCH_NAMESPACE: '', POD_NAMESPACE: 'keda', KEDA_CLUSTER_OBJECT_NAMESPACE: 'keda' },
    isReady: answersAt(port, '/readyz'),
  });
};
