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

/** Finds the port on which a pod serves the query routes. */
export const queryPortOf = (pod: unknown): number => {
  const port = /:([0-9]+)$/.exec(settingOf(pod, 'query-address'))?.[1];
  if (port !== undefined) return Number(port);
  const http = inContainers(pod, 'ports').find((each) => textAt(each, 'name') === 'http');
  return countAt(http, HTTP_PORT, 'containerPort');
};
