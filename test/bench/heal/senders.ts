// SPDX-License-Identifier: Apache-2.0
// The one sender of traces that the operator knows. Its token is sent in every run, so runs differ only in the operator's chart.
import { NAMESPACE } from '../../chart/helm.ts';
import type { RealNodeCluster } from '../../rig/real-node/real-node-cluster.ts';

const SECRET = 'senders';
const TOKEN = 'b'.repeat(64);
export const AUTHORIZATION = `Bearer ${TOKEN}`;

/** @returns the chart value with which the operator refuses all other senders */
export const listSenders = async (cluster: Pick<RealNodeCluster, 'kubectl'>): Promise<string> => {
  const senders = [{ name: 'all', namespaces: '*', tokenFile: 'token' }];
  // The receivers may have created it.
  await cluster.kubectl(['create', 'namespace', NAMESPACE]);
  const { code, stderr } = await cluster.kubectl([
    'create',
    'secret',
    'generic',
    SECRET,
    `--namespace=${NAMESPACE}`,
    `--from-literal=senders.yaml=${JSON.stringify({ senders })}`,
    `--from-literal=token=${TOKEN}`,
  ]);
  if (code !== 0) throw new Error(`the senders could not be configured: ${stderr}`);
  return `otlp.auth.existingSecret=${SECRET}`;
};
