// SPDX-License-Identifier: Apache-2.0
/** The logs of modelled pods, served as a kubelet does: `tailLines`, then `sinceTime`, then `limitBytes`. */
import type { LogRequest } from '../../src/base/domain/diagnosis/clue.ts';
import { readLogPart } from '../../src/kubernetes/client/container-log.ts';

/** Stands for rotation. */
const MAX_LINES = 8_000;

interface LoggingPod {
  readonly name: string;
  readonly restarts: number;
  readonly process: object | null;
}

export class PodLogs {
  readonly requests: LogRequest[] = [];
  readonly #pods = new Map<string, { pod: LoggingPod; runs: [number, string][][] }>();

  /** Appends to the log of the pod's present run. */
  write(pod: LoggingPod, atMs: number, text: string): void {
    if (this.#pods.get(pod.name)?.pod !== pod) this.#pods.set(pod.name, { pod, runs: [] });
    const { runs } = this.#pods.get(pod.name)!;
    const lines = runs[pod.restarts] ?? [];
    runs[pod.restarts] = lines;
    if (lines.length >= MAX_LINES) lines.splice(0, MAX_LINES / 2);
    for (const line of text.split('\n')) lines.push([atMs, line]);
  }

  /** For `Surroundings.readPodLog`. Only the container `app` logs. */
  readonly read = (from: LogRequest): Promise<string> => {
    this.requests.push(from);
    return readLogPart(
      { request: async ({ query }) => this.#serve(from.pod, Object(query)) },
      from,
    );
  };

  #serve(name: string, query: Readonly<Record<string, string>>): string {
    const { container, previous, tailLines, sinceTime, limitBytes, timestamps } = query;
    const { pod, runs = [] } = this.#pods.get(name) ?? {};
    if (pod === undefined || container !== 'app') return '';
    const sinceMs = sinceTime ? Date.parse(sinceTime) : 0;
    const text = (runs[pod.restarts - Number(previous === 'true' && pod.process !== null)] ?? [])
      .slice(-Number(tailLines ?? Infinity))
      .filter(([ms]) => ms >= sinceMs)
      .map(([ms, line]) => `${timestamps ? `${new Date(ms).toISOString()} ` : ''}${line}\n`)
      .join('');
    return Buffer.from(text).toString('utf8', 0, limitBytes ? Number(limitBytes) : undefined);
  }
}
