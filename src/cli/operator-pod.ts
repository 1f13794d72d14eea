// SPDX-License-Identifier: Apache-2.0
/** The settings of an operator, read from its pod: they are there also while it is down. */
import { countAt, listAt, textAt } from '../kubernetes/objects/raw-json.ts';

/** Port of a pod that does not name one. */
const HTTP_PORT = 8080;

/** A sidecar may have flags and ports of the same names. */
const inContainers = (pod: unknown, field: string): readonly unknown[] => {
  const all = listAt(pod, 'spec', 'containers');
  const own = all.filter((each) => textAt(each, 'name') === 'homeostat');
  return (own.length > 0 ? own : all).flatMap((each) => listAt(each, field));
};

/**
 * Reads a setting as the operator does: the last flag, else its environment variable.
 * @param name the flag without its dashes
 * @returns empty when it is not set, or comes from a ConfigMap or Secret
 */
export const settingOf = (pod: unknown, name: string): string => {
  const flag = `--${name}=`;
  const argument = inContainers(pod, 'args')
    .map(String)
    .findLast((each) => each.startsWith(flag));
  if (argument !== undefined) return argument.slice(flag.length);
  const variable = `HOMEOSTAT_${name.replaceAll('-', '_').toUpperCase()}`;
  const entry = inContainers(pod, 'env').findLast((each) => textAt(each, 'name') === variable);
  return textAt(entry, 'value');
};

/** Returns the pod with the current settings. Older ones remain during an upgrade, and for long after an eviction. */
export const newestOf = (pods: readonly unknown[]): unknown => {
  const created = (pod: unknown): string => textAt(pod, 'metadata', 'creationTimestamp');
  return pods.toSorted((a, b) => created(b).localeCompare(created(a)))[0];
};

/** Returns whether a pod is Ready. One that crashes in a loop is `Running` too. */
export const isReady = (pod: unknown): boolean =>
  listAt(pod, 'status', 'conditions').some(
    (each) => textAt(each, 'type') === 'Ready' && textAt(each, 'status') === 'True',
  );

/** Where a pod serves the query routes. */
export interface QueryListener {
  readonly port: number;
  /** It listens on a loopback address: only a port-forward reaches it. */
  readonly isRestricted: boolean;
}

/** Finds where a pod serves the query routes. */
export const queryListenerOf = (pod: unknown): QueryListener => {
  const [, host = '', port] = /^(.*):([0-9]+)$/.exec(settingOf(pod, 'query-address')) ?? [];
  if (port !== undefined) {
    return { port: Number(port), isRestricted: /^(localhost|127\.[0-9.]+|\[::1\])$/.test(host) };
  }
  const http = inContainers(pod, 'ports').find((each) => textAt(each, 'name') === 'http');
  return { port: countAt(http, HTTP_PORT, 'containerPort'), isRestricted: false };
};
