// SPDX-License-Identifier: Apache-2.0
// Stands in for a chat and for the documented pager, and keeps what they get.
import { NAMESPACE } from '../../chart/helm.ts';
import { NoticeReceiver } from '../../rig/notice-receiver.ts';
import type { RealNodeCluster } from '../../rig/real-node/real-node-cluster.ts';

export interface Message {
  readonly time: string;
  readonly receiver: string;
  readonly body: unknown;
}

const SECRET = 'receivers';

/** @returns the chart value that names them */
export const startReceivers = async (
  cluster: Pick<RealNodeCluster, 'hostIp' | 'kubectl'>,
  onMessage: (message: Message) => void,
  signal: AbortSignal,
): Promise<string> => {
  const server = await NoticeReceiver.start(cluster.hostIp);
  signal.addEventListener('abort', () => void server.close());
  server.answer = (response, { path, body }) => {
    onMessage({ time: new Date().toISOString(), receiver: path.slice(1), body });
    response.end('ok');
  };
  const pagerduty = { url: `${server.url}/pager`, routingKey: '0'.repeat(32) };
  // `onePage` has no effect here, but the release that the benchmark compares with needs it.
  server.write({
    receivers: [
      { name: 'chat', onePage: true, webhook: { url: `${server.url}/chat` } },
      { name: 'pager', onePage: true, minSeverity: 'error', pagerduty },
    ],
  });
  for (const args of [
    ['namespace', NAMESPACE],
    ['secret', 'generic', SECRET, '-n', NAMESPACE, `--from-file=${server.path}`],
  ]) {
    const { code, stderr } = await cluster.kubectl(['create', ...args]);
    if (code !== 0) throw new Error(`the receivers could not be configured: ${stderr}`);
  }
  return `notices.existingSecret=${SECRET}`;
};
