// SPDX-License-Identifier: Apache-2.0
/** Finds the hosts that a pod's variables, arguments and ConfigMaps name, and where the pod mounts its claims. */

import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';

const MAX = { hosts: 64, characters: 65_536, line: 1_000 } as const;

/**
 * A host that a setting seems to name. It may be any word, even a password, so it is shown only if a Service has that
 * name.
 */
export interface SettingHost {
  readonly host: string;
  /** The variable, or the key of the ConfigMap. */
  readonly key: string;
}

export interface Mount {
  readonly container: string;
  readonly path: string;
  /** Empty if the mount is read-only, or its volume is no claim. */
  readonly claim: string;
}

export interface PodSettings {
  readonly hosts: readonly SettingHost[];
  readonly mounts: readonly Mount[];
}

/** Each pattern captures a host, or a list of hosts, in a line of lower case. */
const ADDRESSES = [
  // In a URL or a connection string, as `://db`, `user@db` or `tcp(db`. What comes before an `@` is a user.
  /(?::\/\/|@|tcp\()([a-z\d][a-z\d.-]*)(?![\w.-]|[^\s/,]{0,200}@)/g,
  // With a port, as `db:5432`.
  /(?<![\w./-])([a-z\d][a-z\d.-]*):\d{2,5}(?![\w.-]|[^\s/,]{0,200}@)/g,
  // The DNS name of a Service, as `db.shop.svc`.
  /(?<![\w.-])([a-z\d][a-z\d.-]*\.svc)\b/g,
  // A bare name, as `db_host=db`. It needs such a key, because users and databases are often named like a Service.
  /(?:(?:host(?:_?name)?|addr(?:ess)?|server|endpoint|url|upstream|backend|broker|data source)s?|\s-h)["']?[\s=:>]{1,20}["'[]{0,2}([a-z\d][a-z\d.,-]*)(?![\w.-]|:\/)/g,
];

/** Lines to skip: comments, hosts that the program does not call, and telemetry backends, which it can do without. */
const NO_DEPENDENCY =
  /^\s*(?:#|;|\/\/)|^[\s"'-]*[\w.-]{0,60}?(?:no_proxy|allowed|trusted|cors|advertise|image["']?\s?[=:]|(?<![a-z])otel|otlp|jaeger|zipkin|statsd|sentry.?dsn|tracing)/;

const mayBeService = ({ host }: SettingHost): number => Number(/^[^.]+$|\.svc\b/.test(host));

interface Setting {
  readonly key: string;
  readonly value: string;
}

const hostsOf = (settings: readonly Setting[]): readonly SettingHost[] => {
  const distinct = new Map<string, SettingHost>();
  let charactersLeft: number = MAX.characters;
  for (const { key, value } of settings) {
    // A value with several lines is a file, and its key is only the file's name.
    const separator = value.trim().includes('\n') ? '\n' : '=';
    const text = `${key}${separator}${value}`.slice(0, charactersLeft);
    charactersLeft -= text.length;
    const hosts = text
      .toLowerCase()
      .split('\n')
      .map((line) => line.slice(0, MAX.line))
      .filter((line) => !NO_DEPENDENCY.test(line))
      .flatMap((line) => ADDRESSES.flatMap((pattern) => [...line.matchAll(pattern)]))
      .flatMap(([, list = '']) => list.split(','));
    for (const host of hosts) distinct.set(`${key} ${host}`, { host, key });
  }
  // The clone frees the settings: a substring keeps its whole string in memory.
  return structuredClone(
    [...distinct.values()].sort((a, b) => mayBeService(b) - mayBeService(a)).slice(0, MAX.hosts),
  );
};

export const configMapHosts = (raw: unknown): readonly SettingHost[] =>
  hostsOf(Object.entries(textsAt(raw, 'data')).map(([key, value]) => ({ key, value })));

const claimOf = (pod: unknown, mount: unknown): string => {
  const name = textAt(mount, 'name');
  const volume = listAt(pod, 'spec', 'volumes').find((each) => at(each, 'name') === name);
  if (at(mount, 'readOnly') === true) return '';
  return at(volume, 'ephemeral')
    ? `${textAt(pod, 'metadata', 'name')}-${name}`
    : textAt(volume, 'persistentVolumeClaim', 'claimName');
};

const settingsOf = (container: unknown): readonly Setting[] => {
  const variables = listAt(container, 'env').map((each) => ({
    key: textAt(each, 'name'),
    value: textAt(each, 'value'),
  }));
  const commandLine = ['', ...listAt(container, 'command'), ...listAt(container, 'args')].join(' ');
  // Each option gets its own line, since whole lines are skipped.
  return [...variables, { key: 'args', value: commandLine.replaceAll(' -', '\n -') }];
};

export const podSettings = (raw: unknown): PodSettings => {
  const containers = ['containers', 'initContainers'].flatMap((each) => listAt(raw, 'spec', each));
  return {
    hosts: hostsOf(containers.flatMap(settingsOf)),
    mounts: containers.flatMap((each) =>
      listAt(each, 'volumeMounts').map((mount) => ({
        container: textAt(each, 'name'),
        path: textAt(mount, 'mountPath').replace(/\/$/, ''),
        claim: claimOf(raw, mount),
      })),
    ),
  };
};
