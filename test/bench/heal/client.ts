// SPDX-License-Identifier: Apache-2.0
// What the users and the owner of an application see. It reads nothing of Homeostat.
import { Agent, get } from 'node:http';
import type { Stage } from './stage.ts';

const INTERVAL_MS = 2_000;
const SLOW_MS = 2_000;
const STALL_MS = 10_000;
const GIVE_UP_MS = 60_000;

/** Returns whether every workload is rolled out and Ready, and the last Job has not failed. */
export const isRolledOut = ({ seen }: Stage, namespace: string): boolean => {
  const scaled = [...seen.deployments(namespace), ...seen.statefulSets(namespace)];
  const lastJob = seen
    .jobs(namespace)
    .findLast(({ status }) => status['succeeded'] || status['failed']);
  return (
    scaled.length >= 2 &&
    scaled.every(({ spec, status }) =>
      ['replicas', 'updatedReplicas', 'readyReplicas'].every(
        (count) => (status[count] ?? 0) === spec.replicas,
      ),
    ) &&
    seen.daemonSets(namespace).every(({ status }) => status['numberReady'] === 1) &&
    !lastJob?.status['failed']
  );
};

/** Stands in for an ingress controller. */
const backendOf = ({ seen }: Stage, namespace: string): string | undefined => {
  const name = seen.ingresses(namespace)[0]?.spec.rules[0]?.http.paths[0]?.backend.service.name;
  return seen.services(namespace).find(({ metadata }) => metadata.name === name)?.spec.clusterIP;
};

/** Sends requests at a fixed rate, whether or not they return. Times are Unix milliseconds. */
export const startClient = (stage: Stage, namespace: string) => {
  const agent = new Agent({ keepAlive: true });
  const failed: number[] = [];
  const unready: number[] = [];
  const stalls: number[] = [];
  let lastMs = Date.now();
  const send = (): void => {
    const now = Date.now();
    if (now - lastMs > STALL_MS) stalls.push(now);
    lastMs = now;
    if (!isRolledOut(stage, namespace)) unready.push(now);
    const late = setTimeout(() => failed.push(now), SLOW_MS);
    const host = backendOf(stage, namespace);
    if (host === undefined) return;
    const request = get({ host, port: 8080, agent, timeout: GIVE_UP_MS }, (response) => {
      if (response.resume().statusCode === 200) clearTimeout(late);
    });
    request.on('timeout', () => request.destroy()).on('error', () => undefined);
  };
  const timer = setInterval(send, INTERVAL_MS);
  const stop = (): void => {
    clearInterval(timer);
    agent.destroy();
  };
  return { failed, unready, stalls, stop };
};
