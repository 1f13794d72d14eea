// SPDX-License-Identifier: Apache-2.0
/** Entry of the worker thread that model-checks policies. It answers each request with one response. */
import { parentPort, workerData } from 'node:worker_threads';
import { type VerifyRequest, verifyNamespace } from '../../control/verify/condition.ts';

const port = parentPort;
if (port === null) throw new Error('must run as a worker thread');
const { maxStates, timeoutMs } = workerData as Record<'maxStates' | 'timeoutMs', number>;
port.on('message', (request: VerifyRequest) => {
  const untilMs = performance.now() + timeoutMs;
  const isOverdue = (): boolean => performance.now() >= untilMs;
  port.postMessage(verifyNamespace(request, { maxStates, isOverdue }));
});
